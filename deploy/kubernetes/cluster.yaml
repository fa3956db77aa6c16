# Three nodes, for Kubernetes 1.31 or later: see docs/operations/containers.md.
# Nothing here formats a volume. A pod exits with status 65 until job.yaml.in has prepared its own.
apiVersion: v1
kind: ConfigMap
metadata: {name: payledger}
data:
  # Choose the cluster name before the first start: it can never change.
  cluster.conf: |
    cluster = "payledger"
    data    = "/var/lib/payledger/node{id}"
    workers = 2
    origins = { "https://payledger:2346" }
    node 1 { peer = "payledger-1.payledger-nodes:7101"    peer_listen = "0.0.0.0:7101"
             client = "payledger-1.payledger-nodes:2346"  client_listen = "0.0.0.0:2346" }
    node 2 { peer = "payledger-2.payledger-nodes:7101"    peer_listen = "0.0.0.0:7101"
             client = "payledger-2.payledger-nodes:2346"  client_listen = "0.0.0.0:2346" }
    node 3 { peer = "payledger-3.payledger-nodes:7101"    peer_listen = "0.0.0.0:7101"
             client = "payledger-3.payledger-nodes:2346"  client_listen = "0.0.0.0:2346" }
    tls { ca = "ca.pem"  cert = "node{id}.pem"  key = "node{id}.key"  clients = true }
---
apiVersion: v1
kind: Service
metadata: {name: payledger-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a node becomes ready only after it has reached its peers
  selector: {app.kubernetes.io/name: payledger}
  ports: [{name: client, port: 2346}, {name: peer, port: 7101}]
---
apiVersion: v1
kind: Service
metadata: {name: payledger}
spec:
  selector: {app.kubernetes.io/name: payledger}
  ports: [{name: client, port: 2346}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: payledger}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/name: payledger}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: payledger}
spec:
  serviceName: payledger-nodes
  replicas: 3
  ordinals: {start: 1}           # the ordinal is the node number
  podManagementPolicy: Parallel  # no node is ready before a quorum runs
  # A rolling update would ignore the disruption budget, and stop a node while another is down.
  updateStrategy: {type: OnDelete}  # ./restart replaces the pods
  selector: {matchLabels: {app.kubernetes.io/name: payledger}}
  template:
    metadata: {labels: {app.kubernetes.io/name: payledger}}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {app.kubernetes.io/name: payledger}}
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector: {matchLabels: {app.kubernetes.io/name: payledger}}
      containers:
      - name: payledgerd
        image: registry.example/payledger:0.7.0
        args: [start, --config, /etc/payledger/cluster.conf, --node, $(NODE)]
        env:
        - name: NODE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
        ports: [{name: client, containerPort: 2346}, {name: peer, containerPort: 7101}]
        readinessProbe:
          httpGet: {scheme: HTTPS, port: 2346, path: /readyz}
          periodSeconds: 2
        livenessProbe:
          httpGet: {scheme: HTTPS, port: 2346, path: /livez}
          timeoutSeconds: 5
          failureThreshold: 6
        resources: {requests: {cpu: "1", memory: 1Gi}}
        securityContext:
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: data, mountPath: /var/lib/payledger}
        - {name: backup, mountPath: /backup}
        - {name: config, mountPath: /etc/payledger, readOnly: true}
        - {name: tmp, mountPath: /tmp}  # payledgerd missing works there
      volumes:
      - {name: tmp, emptyDir: {}}
      - name: config
        projected:
          defaultMode: 0440
          sources: [{configMap: {name: payledger}}, {secret: {name: payledger}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]  # not ReadWriteOncePod: Jobs mount the volume beside its pod
      resources: {requests: {storage: 20Gi}}
  - metadata: {name: backup}
    spec:
      # storageClassName: choose storage that survives the loss of the machines and data volumes
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 20Gi}}
