name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two start the long run that a release needs.
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # The oldest version in "engines" of package.json, and the newest release.
        node: ["20.19.0", current]
    runs-on: ubuntu-latest
    # .ci/run installs its tools from Debian, as root.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --init
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build the released versions from their commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
        timeout-minutes: 90
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: .ci/run --release
