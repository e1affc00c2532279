"""The recipes for the sample traces, one module per topic.

`SAMPLES` lists them in the order of the manifest.
"""

from .commit import HEALTHY_COMMITMENTS, commitments
from .consensus import CONSENSUS, GENERALS, MULTI_PAXOS, PAXOS, PBFT, paxos, pbft
from .dht import HASH_TABLES
from .locks import LOCKS
from .order import channels, clocks, declared_bounds, hybrid_clocks
from .raft import SIMULATED_RAFT, ensembles, raft
from .sample import Sample
from .snapshots import HEALTHY_SNAPSHOTS, colored_snapshots, snapshot_results, snapshots
from .spans import SPANS
from .stores import SPLIT_STORES, TRANSACTIONAL_STORES, histories, sessions
from .streams import broadcasts, partitions, watches

SAMPLES: tuple[Sample, ...] = (
    *SIMULATED_RAFT,
    *HEALTHY_SNAPSHOTS,
    *clocks(),
    *hybrid_clocks(),
    *channels(),
    *declared_bounds(),
    *raft(),
    *snapshots(),
    *colored_snapshots(),
    *snapshot_results(),
    *histories(),
    *sessions(),
    *PAXOS,
    *paxos(),
    *MULTI_PAXOS,
    *PBFT,
    *pbft(),
    *GENERALS,
    *HEALTHY_COMMITMENTS,
    *commitments(),
    *SPLIT_STORES,
    *TRANSACTIONAL_STORES,
    *CONSENSUS,
    *LOCKS,
    *broadcasts(),
    *partitions(),
    *ensembles(),
    *watches(),
    *HASH_TABLES,
    *SPANS,
)
