name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "0 3 * * 0"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  stage:
    name: Stage ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        stage: [js, quick, slow, lowest, lint]
    container:
      # .ci/run installs Debian's servers and Chromium. Ubuntu has Chromium only as a snap.
      image: python:3.15-bookworm
      # Tests kill processes and wait for them to disappear, so something must reap orphans.
      options: --init
    env:
      LANG: C.UTF-8
      # pip ignores its default cache here, because root does not own the job's home folder.
      PIP_CACHE_DIR: /var/cache/pip
    steps:
      - name: Install what the checkout and the cache need
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends ca-certificates git zstd
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Let the tests read the commit, although root does not own the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: matrix.stage == 'js'
        uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v5
        with:
          path: ${{ env.PIP_CACHE_DIR }}
          key: pip-python-3.15-${{ matrix.stage }}-${{ hashFiles('pyproject.toml') }}
          restore-keys: pip-python-3.15-
      - run: bash .ci/run ${{ github.event_name == 'schedule' && '--all' || '' }} ${{ matrix.stage }}

  quick:
    name: Quick tests (${{ matrix.os }})
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, windows-2025]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
          cache: pip
          cache-dependency-path: pyproject.toml
      - run: python -m pip install -q --only-binary :all: ".[test]"
      - run: pytest -q
