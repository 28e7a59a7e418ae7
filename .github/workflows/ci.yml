# Everything that a change must pass.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  schedule:
    - cron: "17 3 * * 1"

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # The checkout belongs to another user than root.
  GIT_CONFIG_COUNT: 1
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: "*"

jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # Only the rust-version of Cargo.toml denies lints.
      image: rust:1.100-bookworm
      options: --init
    env:
      # These keep the cache small.
      CARGO_INCREMENTAL: 0
      CARGO_PROFILE_DEV_DEBUG: 0
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/cratekeeper
            /usr/local/cargo/registry
          key: quick-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'scripts/setup') }}
      - run: scripts/setup --lints
      - run: scripts/check-dependencies
      - run: scripts/test

  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # The weekly run shows what the newest Rust and cargo break.
      image: rust:${{ github.event_name == 'schedule' && '1' || '1.100' }}-bookworm
      # The tests create networks and mount disks, and leave processes to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The tests of upgrades build the previous release.
          fetch-depth: 0
          persist-credentials: false
      # scripts/setup builds Helm and other tools with it.
      - uses: actions/setup-go@4b73464bb391d4059bd26b0524d20df3927bd417 # v6.3.0
        with:
          go-version: "1.27"
          cache: false
      # With it, scripts/setup installs RocksDB, npm, Java, Maven and the scanners.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run
