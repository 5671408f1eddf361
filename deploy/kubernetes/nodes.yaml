# Three nodes. Apply policy.yaml first, as docs/guide/kubernetes.md shows.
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
# A rolling update obeys this budget only through policy.yaml, which repeats its name and label.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: reefkv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: reefkv }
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
