{{/* The labels of a component, for a flow mapping. */}}
{{- define "regionfs.labels" -}}
app.kubernetes.io/name: regionfs, app.kubernetes.io/component: {{ . }}
{{- end }}

{{/* The metadata of regionfs-COMPONENT. Takes the root and the component. */}}
{{- define "regionfs.metadata" -}}
name: regionfs-{{ last . }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: { {{ include "regionfs.labels" (last .) }} }
{{- end }}

{{- define "regionfs.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "regionfs.pullSecrets" -}}
imagePullSecrets: [{{ range .Values.image.pullSecrets }}{name: {{ quote . }}}, {{ end }}]
{{- end }}

{{/* A container without privileges. Takes its user. */}}
{{- define "regionfs.confined" -}}
securityContext:
  runAsUser: {{ . }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* A quantity in whole MiB. */}}
{{- define "regionfs.mebibytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- divf (mulf (toString . | trimSuffix $unit) (get $units $unit)) 0x1p20 | floor | int64 }}
{{- end }}

{{/* The address of a metadata replica. Takes the root and the pod's name. */}}
{{- define "regionfs.replica" -}}
dns:{{ last . }}.regionfs-meta.{{ (first .).Release.Namespace }}.svc.{{ (first .).Values.clusterDomain }}:7480
{{- end }}

{{/* A pod does not start before the key is there. */}}
{{- define "regionfs.secretVolume" -}}
{name: secret, secret: {secretName: {{ .Values.existingSecret | default "regionfs-secret" | quote }}, defaultMode: 256, items: [{key: secret, path: secret}]}}
{{- end }}

{{/* Not empty if the controller's pod generates the secret, because lookup sees no cluster, as in 'helm template'. */}}
{{- define "regionfs.secretComesLater" -}}
{{ if not (or .Values.existingSecret (lookup "v1" "Namespace" "" "default")) }}true{{ end }}
{{- end }}

{{/* Takes the root, and node, meta or controller. The defaults are here because --reuse-values hides those of a newer values.yaml. */}}
{{- define "regionfs.priorityClass" -}}
{{ (get (first .).Values (last .) | default dict).priorityClassName | default (eq (last .) "node" | ternary "system-node-critical" "system-cluster-critical") | quote }}
{{- end }}

{{/* The values with which old and new pods could not work together. */}}
{{- define "regionfs.fixed" -}}
{{- with .Values -}}
meta.replicas={{ .meta.replicas }} existingSecret={{ .existingSecret }} encrypt={{ .encrypt }} ipv6={{ .ipv6 }}
{{- printf " rdma.enabled=%v clusterDomain=%v kubeletDir=%v" .rdma.enabled .clusterDomain .kubeletDir }}
{{- end }}
{{- end }}

{{/* A ServiceAccount with its rights. Takes root, component and rules, as in accounts.yaml. */}}
{{- define "regionfs.account" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{ include "regionfs.metadata" (list .root .component) }}
{{- range $scope, $rules := .rules }}
{{- $kind := eq $scope "cluster" | ternary "ClusterRole" "Role" }}
{{- $metadata := dict "name" (printf "regionfs-%s-%s" $.component $scope) }}
{{- if eq $kind "Role" }}{{ $_ := set $metadata "namespace" (eq $scope "own" | ternary $.root.Release.Namespace $scope) }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{ toJson $metadata }}
rules: {{ toYaml $rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: regionfs-{{ $.component }}, namespace: {{ quote $.root.Release.Namespace }}}
{{- end }}
{{- end }}

{{/* The names of the Secrets that classes of buckets have, as JSON. */}}
{{- define "regionfs.bucketSecrets" -}}
{{- $names := list }}
{{- range .Values.storageClasses }}
{{- $names = dig "parameters" "secret" "" . | append $names }}
{{- end }}
{{- $names | compact | uniq | toJson }}
{{- end }}

{{/*
Fails unless the second image is of the first one's release or of the next. Pods whose tag names no
release find that out when they start.
*/}}
{{- define "regionfs.checkUpgrade" -}}
{{- $from := regexFind ":0[.][0-9]+[.][0-9]+" (first .) | trimPrefix ":" }}
{{- $to := regexFind ":0[.][0-9]+[.][0-9]+" (last .) | trimPrefix ":" }}
{{- if and $from $to }}
{{- $release := (semver $from).Minor | int }}
{{- $steps := sub (semver $to).Minor $release | int }}
{{- if gt $steps 1 }}
{{- fail (printf "RegionFS %s is installed, and this is %s: a running cluster is upgraded by one release at a time. Upgrade to 0.%d.0 first" $from $to (add1 $release)) }}
{{- else if lt $steps 0 }}
{{- fail (printf "RegionFS %s is installed, and this is %s: a cluster cannot be downgraded. 'helm rollback' ends an upgrade that has not finished" $from $to) }}
{{- end }}
{{- end }}
{{- end }}
