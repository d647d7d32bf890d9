# The last pods of a deleted namespace remove themselves and change its status, so that Kubernetes notices their end.
# At other times they may do neither. guard.yaml limits which pods a driver removes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: regionfs-removal
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [namespaces/status], operations: [UPDATE]}
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE]}
  matchConditions:
    - name: by-a-host
      expression: >-
        request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:regionfs-node' ||
        request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:regionfs-driver' && request.operation == 'UPDATE'
  validations:
    - message: the pods of RegionFS may do this only while their namespace is being deleted
      expression: "request.operation == 'UPDATE' ? has(oldObject.metadata.deletionTimestamp) : has(namespaceObject.metadata.deletionTimestamp)"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: regionfs-removal
spec:
  policyName: regionfs-removal
  validationActions: [Deny]
