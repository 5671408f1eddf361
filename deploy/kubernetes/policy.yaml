# Makes a rolling update obey the disruption budget, in all namespaces. Apply it once, and never delete it: Kubernetes
# would judge a recreated policy by outdated budgets until its API server restarts (kubernetes issue 130887).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: reefkv }
spec:
  paramKind: { apiVersion: policy/v1, kind: PodDisruptionBudget }
  matchConstraints:
    resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods] }]
    objectSelector: { matchExpressions: [{ key: app, operator: In, values: [reefkv, guestbook] }] }
  validations:
    - message: too few other pods are ready
      expression: >-
        !request.userInfo.username.endsWith(':statefulset-controller') ||
        oldObject.status.phase in ['Pending', 'Failed', 'Succeeded'] || params.status.currentHealthy == 0 ||
        params.status.currentHealthy - params.status.desiredHealthy >=
        oldObject.status.?conditions.orValue([]).filter(c, c.type == 'Ready' && c.status == 'True').size()
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: reefkv }
spec:
  policyName: reefkv
  matchResources: { objectSelector: { matchLabels: { app: reefkv } } }
  paramRef: { name: reefkv, parameterNotFoundAction: Allow }
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: guestbook }
spec:
  policyName: reefkv
  matchResources: { objectSelector: { matchLabels: { app: guestbook } } }
  paramRef: { name: guestbook, parameterNotFoundAction: Allow }
  validationActions: [Deny]
