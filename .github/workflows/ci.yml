name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  schedule:
    - cron: '17 3 * * 0'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    name: .ci/${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        # A change passes the gate. The weekly run, a run by hand and a tag pass both.
        script: ${{ fromJSON((github.event_name == 'pull_request' || github.event_name == 'push' && github.ref_type == 'branch') && '["run"]' || '["run", "full"]') }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade test builds the last release
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - uses: actions/cache@v5
        with:
          path: ${{ runner.temp }}/guests
          key: guests-${{ matrix.script }}-${{ hashFiles('scripts/rdma-vm', 'scripts/rdma-vm.d/**') }}
      - run: sudo env "PATH=$PATH" "REGIONFS_RDMA_VM_CACHE=$RUNNER_TEMP/guests" ".ci/$SCRIPT"
        env:
          SCRIPT: ${{ matrix.script }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.script }}
          path: |
            target/ci
            target/*-reports*

  packages:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: checks
    permissions:
      contents: write
    uses: ./.github/workflows/packages.yml
