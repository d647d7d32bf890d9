{{- $meta := .Values.meta }}
{{- $rdma := .Values.rdma }}
apiVersion: v1
kind: Service
metadata:
  {{ include "regionfs.metadata" (list . "meta") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # replicas need each other to get ready
  selector: { {{ include "regionfs.labels" "meta" }} }
  ports:
    - {name: calls, port: 7480}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{ include "regionfs.metadata" (list . "meta") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { {{ include "regionfs.labels" "meta" }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{ include "regionfs.metadata" (list . "meta") }}
  annotations:
    regionfs.io/fixed: {{ include "regionfs.fixed" . | quote }}
spec:
  serviceName: regionfs-meta
  replicas: {{ $meta.replicas }}
  {{- with $meta.updateStrategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  podManagementPolicy: Parallel # a new cluster needs all replicas at once
  selector:
    matchLabels: { {{ include "regionfs.labels" "meta" }} }
  template:
    metadata:
      labels: { {{ include "regionfs.labels" "meta" }} }
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    spec:
      {{ include "regionfs.pullSecrets" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: {{ include "regionfs.priorityClass" (list . "meta") }}
      {{- if $rdma.enabled }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      securityContext: {fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}
      nodeSelector: {{ toJson $meta.nodeSelector }}
      tolerations: {{ toJson $meta.tolerations }}
      affinity:
        {{- range $kind, $terms := $meta.affinity }}
        {{ $kind }}: {{ toJson $terms }}
        {{- end }}
        {{- if not (hasKey ($meta.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { {{ include "regionfs.labels" "meta" }} }
        {{- end }}
      containers:
        - name: meta
          {{- include "regionfs.image" . | nindent 10 }}
          # fsGroup opens the secret's file to the group, and RegionFS refuses such a file.
          command:
            - sh
            - -ec
            - install -m 400 /etc/regionfs/secret /tmp/secret; exec regionfs meta -f --id `expr ${POD##*-} + 1` "$@"
            - sh
          args:
            - --listen={{ include "regionfs.replica" (list . "$(POD)") }}
            {{- range until (int $meta.replicas) }}
            - --peers={{ add1 . }}={{ include "regionfs.replica" (list $ (printf "regionfs-meta-%d" .)) }}
            {{- end }}
            - --state-dir=/state/replica
            - --rejoin
            - --fabric={{ $rdma.enabled | ternary "verbs" "soft" }}
            {{- if not (kindIs "invalid" $rdma.trafficClass) }}
            - --traffic-class={{ $rdma.trafficClass }}
            {{- end }}
            - --metrics-listen={{ .Values.ipv6 | ternary "[::]" "0.0.0.0" }}:7489
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: REGIONFS_SECRET_FILE, value: /tmp/secret}
            - {name: REGIONFS_ENCRYPT, value: {{ quote .Values.encrypt }}}
            - {name: REGIONFS_JAVA_OPTS, value: "-XX:MaxRAMPercentage=60"}
          ports:
            - {name: calls, containerPort: 7480}
            - {name: log, containerPort: 7481}
            - {name: metrics, containerPort: 7489}
          readinessProbe: {httpGet: {path: /ready, port: metrics}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /, port: metrics}, periodSeconds: 20, timeoutSeconds: 10, failureThreshold: 6}
          resources:
            requests: {cpu: {{ quote $meta.cpu }}}
            limits: {{ merge (dict "memory" $meta.memory) ($rdma.enabled | ternary $rdma.resources dict) | toJson }}
          {{- if $rdma.enabled }}
          securityContext:
            privileged: {{ empty $rdma.resources }}
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [IPC_LOCK]} # lifts the limit of locked memory
          {{- else }}
          {{- include "regionfs.confined" 65534 | nindent 10 }}
          {{- end }}
          volumeMounts:
            - {name: state, mountPath: /state}
            - {name: secret, mountPath: /etc/regionfs, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {{ include "regionfs.secretVolume" . }}
        - {name: tmp, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $meta.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ toJson $meta.storage }}}
