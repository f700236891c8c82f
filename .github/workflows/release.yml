# A tag such as v1.2.3 publishes a release. A run started by hand only builds its files.
# The logic is in node/release, where it also runs without GitHub. See docs/development/CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

env:
  IMAGE: ghcr.io/${{ github.repository }}

jobs:
  advisories:
    runs-on: ubuntu-24.04
    container: rust:1.100.1-bookworm
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - run: cargo install --locked cargo-deny
      - run: cargo deny check advisories

  program:
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    # Debian 12 has the oldest glibc that the program supports.
    container: rust:1.100.1-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - if: github.event_name == 'push'
        run: node/release/check-tag.sh "$GITHUB_REF_NAME"
      - uses: actions/setup-node@v6
        with: { node-version: 26.15.1, package-manager-cache: false }
      - run: cargo build --profile dist --locked
      - run: node/release/pack.sh target/dist/horahora ${{ matrix.architecture }}
      - uses: actions/upload-artifact@v6
        with:
          name: part-program-${{ matrix.architecture }}
          path: target/publish
          if-no-files-found: error

  image:
    needs: program
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v7
        with:
          name: part-program-${{ matrix.architecture }}
          path: target/publish
      - run: sudo apt-get update && sudo apt-get install --yes buildah
      # The label connects the image with the repository on GitHub.
      - run: node/release/image.sh ${{ matrix.architecture }} --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: node/release/try-image.sh ${{ matrix.architecture }}
      - uses: actions/upload-artifact@v6
        with:
          name: part-image-${{ matrix.architecture }}
          path: target/publish/*-image-*
          if-no-files-found: error

  release:
    needs: [advisories, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v7
        with:
          pattern: part-*
          merge-multiple: true
          path: target/publish
      - run: node/release/finish.sh "$IMAGE"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: target/publish
      - name: Publish
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sudo apt-get update && sudo apt-get install --yes buildah
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          node/release/push.sh "docker://$IMAGE"
          gh release create "$GITHUB_REF_NAME" --verify-tag --prerelease=${{ contains(github.ref_name, '-') }} --notes "See docs/reference/CHANGELOG.md and docs/INSTALL.md." target/publish/*
