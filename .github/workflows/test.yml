# Runs the README's test command. GitHub sets CI, so lints and unformatted code fail the run.
name: Test

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

env:
  RUSTUP_TOOLCHAIN: 1.100.1
  # A build that is used once needs no incremental data.
  CARGO_INCREMENTAL: 0
  # Shared computers can be several times slower.
  HORAHORA_DEADLINE_S: 600

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-node@v6
        with: { node-version: 26.15.1, package-manager-cache: false }
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: testnet/test.sh
