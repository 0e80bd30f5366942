# Three daemons. Their state is in Kafka, so they need no persistent volume. A StatefulSet gives them lasting names, by
# which the group knows its members. pods.yaml has the rest of the pod.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rfmd }
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/name: rfmd, app.kubernetes.io/component: daemon }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rfmd, app.kubernetes.io/component: daemon }
    spec:
      containers:
        - name: rfmd
          args: [run, --config, /etc/rfmd/rfmd.yaml]
      volumes:
        - { name: data, emptyDir: {} }
---
# Lists every pod for Prometheus.
apiVersion: v1
kind: Service
metadata: { name: rfmd }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rfmd }
  ports:
    - { name: metrics, port: 9469 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: rfmd }
spec:
  maxUnavailable: 1
  # While Kafka is away, no pod is ready, and that should not keep a node from being drained.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app.kubernetes.io/name: rfmd }
