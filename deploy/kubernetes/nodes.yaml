# Three nodes: `kubectl apply --server-side --filename deploy/kubernetes/nodes.yaml`. First read docs/guide/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: reefkv
spec:
  # Each pod gets the name reefkv-N.reefkv.NAMESPACE.svc.cluster.local.
  clusterIP: None
  # The nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: reefkv }
  ports:
    - { name: scheduler, port: 2379 }
    - { name: store, port: 20160 }
    - { name: status, port: 20180 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: reefkv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: reefkv }
---
# Without this policy, a rolling update ignores that budget.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: reefkv }
spec:
  paramKind: { apiVersion: policy/v1, kind: PodDisruptionBudget }
  matchConstraints:
    resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods] }]
    objectSelector: { matchLabels: { app: reefkv } }
  validations:
    - message: too few other pods are ready
      expression: >-
        !request.userInfo.username.endsWith(':statefulset-controller') || params.status.currentHealthy == 0 ||
        params.status.currentHealthy - params.status.desiredHealthy >=
        oldObject.status.?conditions.orValue([]).filter(c, c.type == 'Ready' && c.status == 'True').size()
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: reefkv }
spec:
  policyName: reefkv
  paramRef: { name: reefkv, parameterNotFoundAction: Allow }
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: reefkv
spec:
  serviceName: reefkv
  # After `kubectl scale`, write its number here. Without this line, an apply would leave one pod.
  replicas: 3
  # In order, the first pod would wait for peers that start only when it is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: reefkv }
  template:
    metadata:
      labels: { app: reefkv }
    spec:
      # A node hands over what it holds before it exits.
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: reefkv }
      containers:
        - name: node
          # Build it with deploy/Dockerfile, and push it to your registry.
          image: reefkv
          command: [reefkv, node]
          args:
            - --data=/var/lib/reefkv
            - --host=$(POD).$(DOMAIN)
            # The first three pods, also if there are more.
            - --peers=reefkv-0.$(DOMAIN),reefkv-1.$(DOMAIN),reefkv-2.$(DOMAIN)
            - --listen=0.0.0.0
            - --probe-addr=0.0.0.0:2381
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: reefkv.$(NAMESPACE).svc.cluster.local }
            - { name: REEFKV_SECURITY_CA_PATH, value: /etc/reefkv/ca.crt }
            - { name: REEFKV_SECURITY_CERT_PATH, value: /etc/reefkv/tls.crt }
            - { name: REEFKV_SECURITY_KEY_PATH, value: /etc/reefkv/tls.key }
          ports:
            - { name: scheduler, containerPort: 2379 }
            - { name: store, containerPort: 20160 }
            - { name: status, containerPort: 20180 }
            - { name: probes, containerPort: 2381 }
          readinessProbe:
            httpGet: { path: /ready, port: probes }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /live, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/reefkv }
            - { name: tls, mountPath: /etc/reefkv, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: reefkv-tls }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
