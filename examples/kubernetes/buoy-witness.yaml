# A Lease that decides which of two nodes goes on, and an account that may touch nothing else.
#   kubectl apply -f buoy-witness.yaml
#   kubectl -n kube-system get secret buoy-witness -o json > secret.json
#   crm cluster witness lease secret.json SERVER...
# Each pair of nodes needs its own: replace buoy-witness everywhere. Lease and Secret have the same name.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: buoy-witness, namespace: kube-system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: buoy-witness, namespace: kube-system}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: buoy-witness
  namespace: kube-system
  annotations: {kubernetes.io/service-account.name: buoy-witness}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: buoy-witness, namespace: kube-system}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [buoy-witness]
  verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: buoy-witness, namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: buoy-witness}
subjects:
- {kind: ServiceAccount, name: buoy-witness, namespace: kube-system}
