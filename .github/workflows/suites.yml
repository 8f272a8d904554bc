# Runs each suite on a machine of its own, for a release. See CONTRIBUTING.md.
name: suites

on:
  workflow_dispatch:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24 }
      - run: node infra/bootstrap.mjs install
      - id: list
        run: echo "suites=$(npm run --silent test:suite -- --list | jq -Rsc 'split("\n")[:-1]')" >> "$GITHUB_OUTPUT"

  suite:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    # The tests expect Debian's packages, and make network namespaces and mounts as root.
    container:
      image: node:24-bookworm
      options: --privileged --init
    env:
      SUITE: ${{ matrix.suite }}
    steps:
      # The tests of upgrades install earlier commits.
      - uses: actions/checkout@v5
        with: { fetch-depth: 0 }
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with: { micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none }
      - run: .ci/run "$SUITE"
        env: { FEITIAN_TEMPORAL_RELEASES: '' } # downloads Temporal's server in place of building it
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.suite }}
          path: |
            test-results.jsonl
            test-output.log
