{{/* The rights of each component: in the cluster, in the release's own namespace, or in the namespace default. */}}
{{- define "regionfs.rights" }}
node:
  own:
    - {apiGroups: [apps], resources: [daemonsets, statefulsets], resourceNames: [regionfs-node, regionfs-meta], verbs: [get]}
    - {apiGroups: [""], resources: [pods], verbs: [delete]} # see removal.yaml
  cluster:
    - {apiGroups: [""], resources: [namespaces], resourceNames: [{{ quote .Release.Namespace }}], verbs: [get]}
    - {apiGroups: [""], resources: [namespaces/status], resourceNames: [{{ quote .Release.Namespace }}], verbs: [update]} # see removal.yaml
driver:
  own:
    - {apiGroups: [apps], resources: [daemonsets, statefulsets], resourceNames: [regionfs-driver, regionfs-meta], verbs: [get]}
    - {apiGroups: [""], resources: [podtemplates], resourceNames: [regionfs-guard], verbs: [get]}
    - {apiGroups: [""], resources: [pods], verbs: [get, create, delete]} # see guard.yaml
  default:
    - {apiGroups: [""], resources: [events], verbs: [create]}
  cluster:
    - {apiGroups: [""], resources: [nodes], verbs: [get]}
    - {apiGroups: [""], resources: [namespaces], resourceNames: [{{ quote .Release.Namespace }}], verbs: [get]}
    - {apiGroups: [""], resources: [namespaces/status], resourceNames: [{{ quote .Release.Namespace }}], verbs: [update]} # see removal.yaml
controller:
  own:
    {{- if include "regionfs.secretComesLater" . }}
    - {apiGroups: [""], resources: [secrets], resourceNames: [regionfs-secret], verbs: [get, update]}
    - {apiGroups: [""], resources: [pods], verbs: [list]}
    {{- end }}
    - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, update, delete]}
  cluster:
    - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, delete]}
    - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update]}
    - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
    - {apiGroups: [""], resources: [events], verbs: [list, watch, create, update, patch]}
    - {apiGroups: [""], resources: [nodes], verbs: [get]} # for WaitForFirstConsumer
    - {apiGroups: [storage.k8s.io], resources: [storageclasses, volumeattributesclasses], verbs: [get, list, watch]}
uninstall:
  own:
    - {apiGroups: [apps], resources: [daemonsets], resourceNames: [regionfs-node, regionfs-driver], verbs: [get, update, delete]}
    - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [deletecollection]}
    - {apiGroups: [""], resources: [secrets], verbs: [list]} # Helm's record of the release
  cluster:
    - {apiGroups: [""], resources: [pods, persistentvolumes], verbs: [list]}
{{- end }}
{{- range $component, $rules := include "regionfs.rights" . | fromYaml }}
---
{{ include "regionfs.account" (dict "root" $ "component" $component "rules" $rules) }}
{{- end }}
