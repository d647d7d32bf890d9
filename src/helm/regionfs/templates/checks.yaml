{{- /* What the schema cannot check. */}}
{{- range list (list "node" "memory" 16) (list "node" "inlineMemory" 1) (list "node" "overhead" 512) (list "meta" "memory" 512) (list "meta" "storage" 256) }}
{{- $value := index $.Values (first .) (index . 1) }}
{{- if and $value (lt (include "regionfs.mebibytes" $value | int) (last .)) }}
{{- fail (printf "%s.%s is %v: give at least %dMi" (first .) (index . 1) $value (last .)) }}
{{- end }}
{{- end }}

{{- range $name, $class := .Values.storageClasses }}
{{- $origin := dig "parameters" "origin" "" $class | splitList "/" | first }}
{{- if ne (eq $origin "s3:") (ne (dig "parameters" "secret" "" $class) "") }}
{{- fail (printf "storageClasses.%s: an origin such as s3://BUCKET/PREFIX and a secret go together" $name) }}
{{- end }}
{{- if and $origin (ne $origin "s3:") (not (hasKey ($.Values.origins | default dict) $origin)) }}
{{- fail (printf "storageClasses.%s names the origin %s: add it to origins" $name $origin) }}
{{- end }}
{{- if eq $name $.Values.meta.storageClass }}
{{- fail "meta.storageClass is a class of RegionFS itself: give a class of disks" }}
{{- end }}
{{- end }}

{{- if and .Values.monitoring.operator (not .Values.monitoring.enabled) }}
{{- fail "monitoring.operator needs monitoring.enabled" }}
{{- end }}
{{- if and .Values.monitoring.enabled (has (sub .Values.monitoring.port .Values.node.port | int) (list 0 1)) }}
{{- fail "node.port and the next port are taken: give another monitoring.port" }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "regionfs-meta" | dig "metadata" "annotations" "regionfs.io/fixed" "" }}
{{- if ne . (include "regionfs.fixed" $) }}
{{- fail (printf "these values cannot change while RegionFS is installed; keep them as they are: %s" .) }}
{{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "regionfs-meta" | dig "spec" "template" "spec" "containers" list }}
{{- include "regionfs.checkUpgrade" (list (first .).image (include "regionfs.image" $ | fromYaml).image) }}
{{- end }}
