# An application whose instances are the cluster. It runs examples/guestbook.ts: put in your own image and command.
# First read docs/guide/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: guestbook-peers
spec:
  # Each pod gets the name guestbook-N.guestbook-peers.NAMESPACE.svc.cluster.local.
  clusterIP: None
  # The instances must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: guestbook }
  ports:
    - { name: scheduler, port: 2379 }
---
# For the application's users. It leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: guestbook
spec:
  selector: { app: guestbook }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# A rolling update obeys this budget only through policy.yaml, which repeats its name and label.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: guestbook
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: guestbook }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: guestbook
spec:
  serviceName: guestbook-peers
  # After `kubectl scale`, write its number here. Without this line, an apply would leave one pod.
  replicas: 3
  # In order, the first pod would wait for peers that start only when it is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: guestbook }
  template:
    metadata:
      labels: { app: guestbook }
    spec:
      # On SIGTERM the application calls `db.close()`, which hands over what its node holds.
      terminationGracePeriodSeconds: 90
      # As process 1, the application would not get a SIGTERM that comes while `open` still waits.
      shareProcessNamespace: true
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
                matchLabels: { app: guestbook }
      containers:
        - name: guestbook
          image: guestbook
          command: [bun, examples/guestbook.ts, /var/lib/guestbook]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: guestbook-peers.$(NAMESPACE).svc.cluster.local }
            - { name: NODE_HOST, value: $(POD).$(DOMAIN) }
            # The first three pods, also if there are more.
            - { name: PEERS, value: "guestbook-0.$(DOMAIN),guestbook-1.$(DOMAIN),guestbook-2.$(DOMAIN)" }
            - { name: LISTEN, value: 0.0.0.0 }
            - { name: PROBE_ADDR, value: "0.0.0.0:2381" }
            - { name: TLS, value: /etc/reefkv }
            - { name: PORT, value: "3000" }
          ports:
            - { name: http, containerPort: 3000 }
            - { name: scheduler, containerPort: 2379 }
            - { name: probes, containerPort: 2381 }
          # The other probes begin when the application listens. `open` gives up by itself after two minutes, but
          # not while it upgrades the files of an earlier release.
          startupProbe:
            tcpSocket: { port: http }
            periodSeconds: 2
            failureThreshold: 43200
          readinessProbe:
            httpGet: { path: /ready, port: probes }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /live, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Requests still arrive for a moment after the pod has left the service.
            preStop:
              sleep: { seconds: 5 }
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/guestbook }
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
