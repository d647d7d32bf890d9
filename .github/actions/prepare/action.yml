name: Prepare a runner
description: Installs what the scripts cannot get from the distribution.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v2
    - shell: bash
      run: |
        # Other users have neither this PATH nor JAVA_HOME.
        sudo mkdir -p /usr/lib/jvm
        sudo ln -s "$JAVA_HOME_25_X64" /usr/lib/jvm/regionfs-25
        # The guests have kernels of Debian.
        sudo apt-get update -q && sudo apt-get install -qy debian-archive-keyring
        # Tests run the checkout as other users too, and in user namespaces.
        chmod o+x "$HOME"
        sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
