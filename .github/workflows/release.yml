# Builds a release from a tag such as `v0.2.0`. `gh attestation verify FILE --repo OWNER/qonnect` checks who has built a file of it, and
# `gh attestation verify oci://ghcr.io/OWNER/qonnect:0.2.0 --repo OWNER/qonnect` an image.
#
# GitHub attests for private repositories only with Enterprise Cloud. If you have that, set the variable `ATTEST` of the repository to `true`.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  programs:
    strategy:
      matrix:
        include:
          # The programs run on this version of Debian and on later ones, and in the images.
          - {name: linux-amd64, runner: ubuntu-24.04, container: "rust:1.95-bookworm"}
          - {name: linux-arm64, runner: ubuntu-24.04-arm, container: "rust:1.95-bookworm"}
          - {name: darwin-amd64, runner: macos-15-intel}
          - {name: darwin-arm64, runner: macos-15}
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      - name: Compare the tag with the version
        run: grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: make dist
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: ${{ matrix.name }}
          path: |
            target/dist/*.tar.gz
            target/dist/*.deb

  images:
    needs: programs
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
      id-token: write
      attestations: write
    strategy:
      matrix:
        include:
          - {recipe: lead, program: qonnect}
          - {recipe: agent, program: qonnect-agent}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: linux-*
          path: archives
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      # The programs of the release replace the stage `build` of the Dockerfile.
      - name: Build and push the image
        id: image
        env:
          PROGRAM: ${{ matrix.program }}
          RECIPE: ${{ matrix.recipe }}
        run: |
          for architecture in amd64 arm64; do
            mkdir -p "built/programs/$architecture"
            tar -xzf archives/linux-$architecture/*.tar.gz -C "built/programs/$architecture" --strip-components=1
          done
          name=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/$PROGRAM
          docker buildx create --use
          docker buildx build --platform linux/amd64,linux/arm64 --build-context build=built --sbom=true --push \
            --file "kind-clusters/images/$RECIPE.Dockerfile" --tag "$name:${GITHUB_REF_NAME#v}" --metadata-file image.json .
          echo "name=$name" >>"$GITHUB_OUTPUT"
          echo "digest=$(jq --raw-output '."containerimage.digest"' image.json)" >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: ${{ !github.event.repository.private || vars.ATTEST == 'true' }}
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true

  release:
    needs: [programs, images]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: files
          merge-multiple: true
      - name: Pack the charts, with the images of this release as their default
        env:
          TOKEN: ${{ github.token }}
        run: |
          owner=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          sed -i "s#^  repository: \"\"#  repository: $owner/qonnect#" reconciler/chart/values.yaml
          sed -i "s#^  repository: \"\"#  repository: $owner/qonnect-agent#" agent/chart/values.yaml
          mkdir charts
          helm package reconciler/chart agent/chart --destination charts
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for chart in charts/*.tgz; do helm push "$chart" "oci://$owner/charts"; done
          for chart in charts/*.tgz; do mv "$chart" "files/chart-${chart##*/}"; done
      - name: List all dependencies
        run: |
          cargo install --locked --version 0.5.10 cargo-cyclonedx
          cargo cyclonedx --format json --target all
          cp reconciler/qonnect.cdx.json agent/qonnect-agent.cdx.json files
      - run: sha256sum -- * >SHA256SUMS
        working-directory: files
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: ${{ !github.event.repository.private || vars.ATTEST == 'true' }}
        with:
          subject-path: files/*
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { section++ } section == 1' CHANGELOG.md >notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md files/*
