# The cockpit, the sender and the nightly backup, which keep files of their own. `rfmd serve` also runs a fourth daemon,
# because only a cockpit beside a daemon can edit rules and campaigns. pods.yaml has the rest of the pod.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rfmd-serve }
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: rfmd, app.kubernetes.io/component: serve }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rfmd, app.kubernetes.io/component: serve }
    spec:
      containers:
        - name: rfmd
          args: [serve, --config, /etc/rfmd/rfmd.yaml]
          env:
            - { name: BACKUP_FOLDER, value: /backups/rfmd }
          volumeMounts:
            - { name: backups, mountPath: /backups }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
    - metadata: { name: backups }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: rfmd-serve }
spec:
  # The cockpit shows what is wrong, so it must be reachable while the pod is not ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rfmd, app.kubernetes.io/component: serve }
  ports:
    - { name: cockpit, port: 9470 }
    - { name: sender, port: 9471 }
    - { name: webhooks, port: 9472 }
