name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two start a search instead of the checks.
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: echo "names=$(.ci/run --release --list | jq -Rnc '[inputs]')" >> "$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.stage }}, Node.js ${{ matrix.node }}
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
        # The oldest version in "engines" of package.json, and the newest release.
        node: ["26.0.0", current]
    runs-on: ubuntu-latest
    # .ci/run installs its tools from Debian, as root.
    container:
      image: node:${{ matrix.node }}-bookworm
      # Tests create namespaces, mount file systems and listen on ::1.
      options: --init --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 120
    env:
      # The comparisons with Redis 8 fail instead of being skipped.
      DKVS_REQUIRE_TOOLS: current-redis
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build the released versions from their commits.
          fetch-depth: 0
      # .ci/run takes Redis 8 and Celery from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ matrix.stage }}

  # It needs no state: its first seed comes from the date, so each week has new ones.
  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --init
    timeout-minutes: 340
    steps:
      - uses: actions/checkout@v7
        with:
          # Generated commands are compared with the last release, and so are the planted bugs' files.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - shell: bash
        run: |
          source .ci/tools
          use_search_tools
          npm run search -- --minutes 300

  macos:
    name: npm test on macOS
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm test
