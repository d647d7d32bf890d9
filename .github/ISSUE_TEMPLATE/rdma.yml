name: Report on RDMA cards
description: Tell us how RegionFS runs on your cards, whether it works or not.
body:
  - type: input
    id: hardware
    attributes:
      label: Cards and network
      placeholder: ConnectX-6, RoCE v2 at 100 Gbit/s with PFC
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: Report
      description: The output of `regionfs bench --cluster DIR`. If the cluster does not start, that of `regionfs doctor --fabric verbs --listen IP`.
      render: text
    validations:
      required: true
