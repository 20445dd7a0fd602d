# Runs each part of .ci/full, .ci/soak and .ci/release once a week.
name: Slow checks

on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: |
          for script in full soak release; do .ci/$script --names | sed "s/^/$script /"; done >parts
          echo "parts=$(<parts jq --raw-input . | jq --slurp --compact-output .)" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      # Some parts create network namespaces and loop devices.
      options: --privileged --init --volume /dev:/dev
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
      - run: .ci/${{ matrix.part }}
