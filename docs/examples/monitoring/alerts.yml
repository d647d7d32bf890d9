# Alerts for a cluster of RegionFS. Each says what to do about it.
groups:
  - name: regionfs
    rules:
      - alert: RegionFSProcessDown
        expr: up{job="regionfs"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          description: "The files of a node that has ended cannot be read, unless they have copies. Mount there again with the same --state-dir."

      - alert: RegionFSHostLost
        # Hosts that have left for good stay known, so this compares with the last hour.
        expr: max(regionfs_nodes_up) < max(max_over_time(regionfs_nodes_up[1h]))
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "the cluster has {{ $value }} hosts, fewer than in the last hour"
          description: "'regionfs top' names the host that is down. If it was unmounted on purpose, this ends after an hour."

      # Every node counts the files of the whole cluster, hence max.
      - alert: RegionFSFilesUnreadable
        expr: max by (state) (regionfs_hurt_files{state=~"away|lost"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} files are {{ $labels.state }} and cannot be read"
          description: "'regionfs status' names the host and what to do; 'regionfs find --{{ $labels.state }}' lists the files."

      - alert: RegionFSCopiesMissing
        expr: max(regionfs_hurt_files{state="degraded"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} files have fewer replicas than asked for"
          description: "Stop no host now. If the number does not fall, start the hosts that are down, or lend more memory."

      - alert: RegionFSMetadataUnreachable
        expr: regionfs_metadata_reachable == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "the metadata service does not answer {{ $labels.instance }}"
          description: "Programs wait until it does. 'regionfs meta status' shows which replicas are missing: start them."

      - alert: RegionFSMetadataRefusesChanges
        expr: regionfs_meta_trouble == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the replica at {{ $labels.instance }} has a problem"
          description: "'regionfs meta status' says what it is. Often the disk of its state directory is full."

      - alert: RegionFSMemoryNearlyFull
        expr: regionfs_memory_used_bytes / regionfs_memory_lent_bytes > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "files use {{ $value | humanizePercentage }} of the memory that {{ $labels.instance }} lends"
          description: "Writes fail with ENOSPC when it is full. Remove files, or mount with more --memory."

      - alert: RegionFSSlowReads
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(regionfs_requests_seconds_bucket{kind="read"}[5m])))
          > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "one of 100 reads at {{ $labels.instance }} takes longer than {{ $value | humanizeDuration }}"
          description: "'regionfs top' shows which files and hosts are busy; 'regionfs fabric' measures the network."

      - alert: RegionFSLeaseLost
        expr: increase(regionfs_lease_losses_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} was cut off from the metadata service for longer than its lease"
          description: "Look for pauses of the host or its network at that time. Locks that its programs held were lost."

      - alert: RegionFSPersistFailing
        expr: max by (directory) (regionfs_persist_failing) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the changes of {{ $labels.directory }} do not reach its target"
          description: "'regionfs status' says why. Fix it before the cluster ends."

      - alert: RegionFSTrouble
        expr: max(regionfs_trouble) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "'regionfs status' shows a problem"
          description: "Run 'regionfs status' on any host: it says what is wrong and what to do."
