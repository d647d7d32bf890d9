{{- /* Two pods on each host. Either can run the mount's process, so both have the same privileges, volumes and arguments. */}}
{{- $node := .Values.node }}
{{- $kubelet := .Values.kubeletDir }}
{{- $address := .Values.ipv6 | ternary "[$(HOST_IP)]" "$(HOST_IP)" }}
{{- $lent := include "regionfs.mebibytes" $node.memory }}
{{- $overhead := include "regionfs.mebibytes" ($node.overhead | default "1Gi") }}
{{- $heap := div $overhead 2 }}
{{- if not $node.overhead }}{{ $overhead = add $overhead (div $lent 128) }}{{ end }}
{{- range $component := list "node" "driver" }}
{{- $driver := eq $component "driver" }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{ include "regionfs.metadata" (list $ $component) }}
  annotations:
    regionfs.io/fixed: {{ include "regionfs.fixed" $ | quote }}
spec:
  {{- with $node.updateStrategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels: { {{ include "regionfs.labels" $component }} }
  template:
    metadata:
      labels: { {{ include "regionfs.labels" $component }} }
      annotations:
        cluster-autoscaler.kubernetes.io/enable-ds-eviction: "false"
    spec:
      {{ include "regionfs.pullSecrets" $ }}
      serviceAccountName: regionfs-{{ $component }}
      enableServiceLinks: false
      priorityClassName: {{ include "regionfs.priorityClass" (list $ "node") }}
      hostNetwork: true
      hostPID: true # FUSE names the calling processes
      dnsPolicy: ClusterFirstWithHostNet
      # The pod that runs the mount's process stays until the other one takes over, however long its image takes to come.
      terminationGracePeriodSeconds: 604800
      nodeSelector: {{ merge (dict "kubernetes.io/os" "linux") $node.nodeSelector | toJson }}
      tolerations: {{ toJson $node.tolerations }}
      {{- with $node.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: {{ $component }}
          {{- include "regionfs.image" $ | nindent 10 }}
          args:
            - csi
            {{- if not $driver }}
            - mount
            {{- else }}
            - driver
            - --kubelet-dir={{ $kubelet }}
            - --inline-memory={{ include "regionfs.mebibytes" ($node.inlineMemory | default $node.memory) }}Mi
            {{- end }}
            - --
            - /var/lib/regionfs-csi/mnt
            - --state-dir=/var/lib/regionfs-csi/state
            - --memory-dir=/memory
            - --memory={{ $lent }}Mi
            - --name=$(NODE)
            - --listen={{ $address }}:{{ $node.port }}
            - --fabric={{ $.Values.rdma.enabled | ternary "verbs" "soft" }}
            {{- if not (kindIs "invalid" $.Values.rdma.trafficClass) }}
            - --traffic-class={{ $.Values.rdma.trafficClass }}
            {{- end }}
            {{- range until (int $.Values.meta.replicas) }}
            - --meta={{ include "regionfs.replica" (list $ (printf "regionfs-meta-%d" .)) }}
            {{- end }}
            {{- if $.Values.monitoring.enabled }}
            - --metrics-listen={{ $address }}:{{ $.Values.monitoring.port }}
            {{- end }}
            {{- range $node.options }}
            - -o
            - {{ . }}
            {{- end }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: REGIONFS_RUNTIME_DIR, value: /var/lib/regionfs-csi/run}
            - {name: REGIONFS_SECRET_FILE, value: /etc/regionfs/secret}
            - {name: REGIONFS_ENCRYPT, value: {{ quote $.Values.encrypt }}}
            - {name: REGIONFS_JAVA_OPTS, value: -Xmx{{ $heap }}m}
          {{- if and $.Values.monitoring.enabled (not $driver) }}
          ports:
            - {name: metrics, containerPort: {{ $.Values.monitoring.port }}}
          {{- end }}
          # No liveness probe: on an overloaded host it could kill both pods, and so the mount.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                # /tmp outlives a killed container. The kubelet makes the termination log anew for the next one.
                - test ! /dev/termination-log -nt /tmp/trouble && cat /tmp/trouble 2>/dev/null || { echo starts; exit 1; }; test ! -s /tmp/trouble
            periodSeconds: 3
            timeoutSeconds: 5
          resources:
            {{- if $driver }}
            # No limit: while it stands in, it uses the memory that the node's pod has requested. Processor time is not passed on so.
            requests: {cpu: {{ $node.driverCpu | default $node.cpu | quote }}, memory: 192Mi}
            {{- else }}
            requests: {cpu: {{ quote $node.cpu }}, memory: {{ add $lent $overhead }}Mi}
            limits: {memory: {{ add $lent $overhead }}Mi}
            {{- end }}
          # Kubernetes propagates mounts only from privileged containers.
          securityContext: {privileged: true, readOnlyRootFilesystem: true}
          volumeMounts:
            - {name: host, mountPath: /var/lib/regionfs-csi, mountPropagation: Bidirectional}
            - {name: memory, mountPath: /memory, mountPropagation: Bidirectional}
            - {name: secret, mountPath: /etc/regionfs, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range $name, $_ := $.Values.origins }}
            - {name: origin-{{ $name }}, mountPath: /origins/{{ $name }}, readOnly: true}
            {{- end }}
            {{- if $driver }}
            {{- range $index, $name := include "regionfs.bucketSecrets" $ | fromJsonArray }}
            - {name: bucket-{{ $index }}, mountPath: /bucket-secrets/{{ $name }}, readOnly: true}
            {{- end }}
            - {name: pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional}
            - {name: socket, mountPath: {{ $kubelet }}/plugins/csi.regionfs.io}
            - {name: registry, mountPath: {{ $kubelet }}/plugins_registry}
            {{- end }}
      volumes:
        - {name: host, hostPath: {path: /var/lib/regionfs-csi, type: DirectoryOrCreate}}
        - {name: memory, hostPath: {path: /dev/shm/regionfs-csi, type: DirectoryOrCreate}}
        - {{ include "regionfs.secretVolume" $ }}
        - {name: tmp, emptyDir: {medium: Memory}}
        {{- range $name, $source := $.Values.origins }}
        - {{ merge (dict "name" (printf "origin-%s" $name)) $source | toJson }}
        {{- end }}
        {{- if $driver }}
        {{- range $index, $name := include "regionfs.bucketSecrets" $ | fromJsonArray }}
        - {name: bucket-{{ $index }}, secret: {secretName: {{ quote $name }}, defaultMode: 0400, optional: true}}
        {{- end }}
        - {name: pods, hostPath: {path: {{ $kubelet }}/pods, type: Directory}}
        - {name: socket, hostPath: {path: {{ $kubelet }}/plugins/csi.regionfs.io, type: DirectoryOrCreate}}
        - {name: registry, hostPath: {path: {{ $kubelet }}/plugins_registry, type: Directory}}
        {{- end }}
{{- end }}
