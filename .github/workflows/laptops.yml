# Runs the CLI and cargo on macOS and Windows, against a node in a virtual machine.
name: Laptops

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  node:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      CARGO_PROFILE_DEV_DEBUG: 0
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: rustup update --no-self-update stable
      - run: scripts/setup --build
      - run: |
          # shellcheck disable=SC1091
          . scripts/environment
          cargo build --locked --package cratekeeper-server
          cp "$CARGO_TARGET_DIR/debug/cratekeeper" .
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: node
          path: cratekeeper
          retention-days: 1

  scenario:
    needs: node
    strategy:
      fail-fast: false
      matrix:
        include:
          # GitHub's Macs with Apple silicon cannot start virtual machines.
          - runner: macos-15-intel
            start_linux: brew install lima && limactl start --tty=false
          - runner: windows-2025
            start_linux: wsl --install Ubuntu-24.04 --no-launch
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: node
          path: node
      - run: rustup update --no-self-update stable
      - run: ${{ matrix.start_linux }}
      - run: scripts/check-laptop node/cratekeeper
