name: Prepare
description: Installs what .ci/run and .ci/full expect and cannot install themselves.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v5
      with:
        go-version: stable
        cache: false
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup toolchain install stable --profile minimal
