# Each driver makes such a pod on its node. A drain evicts it, and waits: the pod ignores SIGTERM, and the driver removes it when the
# node's files have moved.
apiVersion: v1
kind: PodTemplate
metadata:
  {{ include "regionfs.metadata" (list . "guard") }}
template:
  metadata:
    labels: { {{ include "regionfs.labels" "guard" }} }
    annotations:
      cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
  spec:
    {{ include "regionfs.pullSecrets" . }}
    automountServiceAccountToken: false
    enableServiceLinks: false
    priorityClassName: {{ include "regionfs.priorityClass" (list . "node") }}
    terminationGracePeriodSeconds: 604800
    tolerations:
      - {operator: Exists, effect: NoExecute}
    containers:
      - name: guard
        {{- include "regionfs.image" . | nindent 8 }}
        command: [sleep, infinity] # process 1 gets no signal that it does not handle
        resources:
          requests: {cpu: "0", memory: "0"} # so it fits on a full node, and displaces no pod
        {{- include "regionfs.confined" 65534 | nindent 8 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: regionfs-guard
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE, DELETE]}
  matchConditions:
    - name: by-a-driver
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:regionfs-driver'
  variables:
    - {name: node, expression: "request.userInfo.extra['authentication.kubernetes.io/node-name'][0]"}
  validations:
    - message: a driver may only make and remove the guard of its own node, until the namespace is deleted
      expression: >-
        has(namespaceObject.metadata.deletionTimestamp) ||
        request.name == 'regionfs-guard-' + variables.node && (request.operation == 'DELETE' ||
        (object.spec.nodeName == variables.node && object.spec.serviceAccountName == 'default' && !has(object.spec.volumes)))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: regionfs-guard
spec:
  policyName: regionfs-guard
  validationActions: [Deny]
