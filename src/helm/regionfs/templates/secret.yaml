{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  {{ include "regionfs.metadata" (list . "secret") }}
# 'helm template' cannot look the secret up. Applying another one would split the cluster, so that is refused.
immutable: true
data:
  secret: {{ lookup "v1" "Secret" .Release.Namespace "regionfs-secret" | dig "data" "secret" (randBytes 32 | b64enc) | quote }}
{{- end }}
