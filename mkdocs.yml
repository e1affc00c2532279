site_name: tracekit
site_description: Checks recorded runs of distributed systems

exclude_docs: |
  /generate/
  __pycache__/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false  # fonts would be loaded from another host
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.sections, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Introduction: README.md
  - Getting started:
      - getting-started/installation.md
      - getting-started/tutorial.md
      - getting-started/output.md
      - getting-started/report.md
  - Start with your subject:
      - start/clocks.md
      - start/consistency.md
      - start/isolation.md
      - start/snapshots.md
      - start/raft.md
      - start/paxos-pbft.md
      - start/commit.md
      - start/locks.md
      - start/dht.md
  - Guides:
      - guides/raft-lab.md
      - guides/cluster-down.md
      - guides/orders.md
      - guides/slow-calls.md
      - guides/text-logs.md
      - guides/tables.md
      - guides/replicated-stores.md
      - guides/pandas.md
      - guides/monitors.md
      - guides/what-to-log.md
      - guides/spans.md
      - guides/real-systems.md
      - guides/pytest.md
      - guides/ci.md
      - guides/inspecting.md
  - Concepts:
      - concepts/verdicts.md
      - concepts/order.md
      - concepts/incomplete-logs.md
  - Reference:
      - reference/cli.md
      - reference/configuration.md
      - reference/api.md
      - reference/python.md
      - reference/recording.md
      - reference/plugins.md
      - reference/progress.md
      - reference/ids.md
      - reference/predicates.md
      - reference/sql.md
      - reference/large-runs.md
      - reference/lines.md
      - reference/mapping.md
      - Input formats:
          - reference/formats/README.md
          - reference/formats/jepsen.md
          - reference/formats/shiviz.md
          - reference/formats/etcd.md
          - reference/formats/zookeeper.md
          - reference/formats/systems.md
          - reference/formats/raft-traces.md
          - reference/formats/raft-states.md
          - reference/formats/transaction-histories.md
          - reference/formats/other.md
          - reference/formats/files.md
      - Checks:  # python -m docs.generate writes this list
          - reference/checks/README.md
          - reference/checks/atomic-commit.md
          - reference/checks/broadcast.md
          - reference/checks/channel.md
          - reference/checks/clock.md
          - reference/checks/consensus.md
          - reference/checks/consistency.md
          - reference/checks/dht.md
          - reference/checks/generals.md
          - reference/checks/isolation.md
          - reference/checks/lock.md
          - reference/checks/monitor.md
          - reference/checks/own.md
          - reference/checks/partition.md
          - reference/checks/paxos.md
          - reference/checks/pbft.md
          - reference/checks/predicate.md
          - reference/checks/raft.md
          - reference/checks/request.md
          - reference/checks/session.md
          - reference/checks/smr.md
          - reference/checks/snapshot.md
          - reference/checks/theory.md
          - reference/checks/timing.md
          - reference/checks/watch.md
          - reference/checks/zab.md
      - reference/models.md
      - reference/errors.md
      - reference/trace-format.md
      - reference/vocabulary.md
      - reference/json.md
      - reference/speed.md
      - reference/limits.md
      - reference/compatibility.md
      - reference/glossary.md
  - Learn:
      - learn/simulating.md
      - learn/own-protocol.md
      - learn/impossibility.md
      - reference/real-anomalies.md
  - Development:
      - development/contributing.md
      - development/architecture.md
      - development/adding-a-check.md
      - development/testing.md
      - development/design.md
