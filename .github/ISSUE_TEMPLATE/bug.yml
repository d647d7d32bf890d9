name: Bug
description: RegionFS fails, hangs, or does something else than its manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as the security policy describes.
        Output and logs contain names of hosts and files: remove what should not be public. Never attach a secret file or a bucket's keys.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: The commands, including those that started the cluster. Say whether you are root, and whether it happens every time.
    validations:
      required: true
  - type: textarea
    id: outcome
    attributes:
      label: What happened, and what did you expect?
      description: If data was lost or wrong, say that first.
    validations:
      required: true
  - type: textarea
    id: host
    attributes:
      label: Host and cluster
      description: The output of `regionfs --version; uname -r; regionfs doctor; regionfs status --verbose`.
      render: text
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Log
      description: The daemon's log around that time. docs/monitoring.md says where it is.
      render: text
