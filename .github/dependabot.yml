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
      # pom.xml gives the reason.
      - dependency-name: 'net.jqwik:*'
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
