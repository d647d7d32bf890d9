# The standard sidecars. They call the driver of the node that they run on.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{ include "regionfs.metadata" (list . "controller") }}
spec:
  selector:
    matchLabels: { {{ include "regionfs.labels" "controller" }} }
  template:
    metadata:
      labels: { {{ include "regionfs.labels" "controller" }} }
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    spec:
      {{ include "regionfs.pullSecrets" . }}
      serviceAccountName: regionfs-controller
      priorityClassName: system-cluster-critical
      nodeSelector: {{ merge (dict "kubernetes.io/os" "linux") .Values.node.nodeSelector | toJson }}
      tolerations: {{ toJson .Values.meta.tolerations }}
      containers:
        {{- range $name, $image := .Values.sidecars }}
        - name: {{ $name }}
          image: {{ quote $image }}
          args:
            - --csi-address=/csi/csi.sock
            - --leader-election
            - --timeout=60s
            {{- if eq $name "resizer" }}
            - --handle-volume-inuse-error=false
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          {{- include "regionfs.confined" 0 | nindent 10 }}
          volumeMounts:
            - {name: socket, mountPath: /csi, readOnly: true}
        {{- end }}
      volumes:
        - {name: socket, hostPath: {path: {{ .Values.kubeletDir }}/plugins/csi.regionfs.io, type: DirectoryOrCreate}}
