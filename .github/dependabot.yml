version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: monthly
    groups:
      libraries:
        update-types: [minor, patch]
    ignore:
      # The Raft engine is built on netty 4.1, and jnr-fuse on these lines of jnr and ASM.
      - dependency-name: 'io.netty:*'
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
      - dependency-name: 'io.grpc:*'
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
      - dependency-name: 'com.github.jnr:*'
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
      - dependency-name: 'org.ow2.asm:*'
      # Later versions need Java 21.
      - dependency-name: 'com.google.errorprone:*'
      - dependency-name: 'org.apache.lucene:*'
        update-types: ['version-update:semver-major']
      # The tests stay with JUnit 5.
      - dependency-name: 'org.junit*'
        update-types: ['version-update:semver-major']
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/prepare]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']
