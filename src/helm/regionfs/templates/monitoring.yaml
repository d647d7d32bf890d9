{{- if .Values.monitoring.operator }}
{{- $metadata := dict "name" "regionfs" "namespace" .Release.Namespace "labels" .Values.monitoring.labels }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: regionfs}
  podMetricsEndpoints:
    - port: metrics
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  groups:
    - name: regionfs
      rules:
        - alert: RegionFSTrouble
          expr: max(regionfs_trouble) > 0
          for: 5m
          labels: {severity: warning}
          annotations: {summary: "RegionFS has a problem: 'regionfs status' names the cause and the fix"}
        - alert: RegionFSLostFiles
          expr: max(regionfs_hurt_files{state="lost"}) > 0
          labels: {severity: critical}
          annotations: {summary: "Files of RegionFS have lost their bytes: 'regionfs find --lost' lists them"}
{{- end }}
