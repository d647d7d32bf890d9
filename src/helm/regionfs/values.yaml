image:
  repository: localhost/regionfs
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

node:
  # What each node lends. Its pod requests this plus the overhead.
  memory: 4Gi
  # For the process and the kernel. Half of it is the Java heap. Default: 1Gi plus 8Mi for each Gi that is lent, with a heap of 512Mi.
  # Raise it for very many small files. In single runs, the pod took 230 MiB when idle, and 680 MiB beyond its files under two mappings of 1 GiB.
  # The kernel took 4.6 MiB for each GiB stored, and up to 4.5 KiB for each small file. The driver's pod took 180 MiB, and 350 MiB with the mount.
  overhead: ""
  # On a busy node, a new process of the mount gets only this share. Raise it for shorter pauses at a hand-over.
  cpu: 250m
  # The request of the driver's pod, which runs the mount's process while the node's pod is away. Default: as cpu.
  driverCpu: ""
  # The limit of a node's inline volumes together. Default: as much as it lends.
  inlineMemory: ""
  # On the host's network. The next port is used too.
  port: 7470
  # As for 'regionfs mount -o', such as timeout=60.
  options: []
  # Pods can have volumes only on the nodes that match.
  nodeSelector: {}
  affinity: {}
  tolerations:
    - operator: Exists
  # Also of the driver and the guard. Default: system-node-critical.
  priorityClassName: ""
  # Of both DaemonSets, without maxSurge.
  updateStrategy: {}

meta:
  # 1 or 3. It cannot change later.
  replicas: 3
  # 60 % of it are the Java heap.
  memory: 1Gi
  cpu: 100m
  # For the Raft log: a class of disks. Default: the cluster's default class. Neither value can change later.
  storageClass: ""
  storage: 4Gi
  # These also place the job that uninstalls.
  nodeSelector: {}
  tolerations: []
  # Without a podAntiAffinity here, the replicas prefer different nodes.
  affinity: {}
  # Default: system-cluster-critical.
  priorityClassName: ""
  updateStrategy: {}

# The provisioner and the resizer. They need a driver on their node, so node.nodeSelector and node.affinity.nodeAffinity come first.
# If the lending nodes are tainted, name the taint's key in node.tolerations or here, and in meta.tolerations if there are no other nodes.
controller:
  nodeSelector: {}
  affinity: {}
  # Default: meta.tolerations, and those of node.tolerations that have a key.
  tolerations: []
  # Default: system-cluster-critical.
  priorityClassName: ""
  updateStrategy: {}
  # Where SELinux keeps them from the driver's socket, such as type: spc_t.
  seLinuxOptions: {}

# A ResourceQuota that admits the system's priority classes to the namespace. GKE needs it.
priorityQuota: true

# Each may have parameters, reclaimPolicy, volumeBindingMode and mountOptions.
# A cache of a bucket has the parameters {origin: "s3://datasets/imagenet", secret: s3-keys}. That Secret is in the chart's namespace, with these keys:
#   AWS_ENDPOINT_URL, AWS_REGION                                 at least one of them
#   AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN  none for a public bucket; the token is optional
#   AWS_CA_BUNDLE                                                optional: the certificates themselves, in PEM
#   HTTPS_PROXY, HTTP_PROXY, NO_PROXY                            optional
#   AWS_S3_ADDRESSING_STYLE, AWS_REQUEST_PAYER                   optional: virtual or path; requester
# Volumes get new keys a few seconds after the kubelet has updated the Secret's files. Roles of nodes and service accounts are not used.
storageClasses:
  regionfs:
    reclaimPolicy: Delete

# Volumes that caches may show, by name, as in a pod's spec. For example: datasets: {nfs: {server: 10.0.0.9, path: /datasets}}
origins: {}

# A Secret with the key "secret". Default: one is generated. It cannot change later, nor can encrypt, ipv6 and rdma.enabled.
existingSecret: ""
encrypt: false
# Whether the nodes' first addresses are IPv6.
ipv6: false

rdma:
  # Uses the RDMA device that has the node's address. The metadata replicas then run on the host's network, and may lock memory.
  enabled: false
  # Selects the lossless queue of a RoCE network: 106 is DSCP 26 with ECN. Default: the kernel's.
  trafficClass: null
  # Of a device plugin, such as rdma/hca: 1. Without them, the metadata replicas are privileged.
  resources: {}

monitoring:
  # Nodes serve metrics on the host's network. The metadata replicas always serve theirs.
  enabled: false
  port: 7479
  # A PodMonitor and alerts for the Prometheus operator, with these labels.
  operator: false
  labels: {}

# These cannot change later either.
clusterDomain: cluster.local
kubeletDir: /var/lib/kubelet

sidecars:
  provisioner: registry.k8s.io/sig-storage/csi-provisioner:v5.3.0
  resizer: registry.k8s.io/sig-storage/csi-resizer:v1.14.0

# For plain manifests: has templates/uninstall.yaml delete all files without asking Helm.
# Apply the job of 'helm template -s templates/uninstall.yaml --set uninstallWithoutHelm=true', and wait for it. Then delete the manifests
# with --ignore-not-found. Set this also for a tool that runs the job as a hook, such as Argo CD's PreDelete.
uninstallWithoutHelm: false
