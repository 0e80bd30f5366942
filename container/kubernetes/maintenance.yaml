# Stops every service, and keeps one idle pod with the volumes, in which you can restore or recount.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rfmd }
spec: { replicas: 0 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rfmd-serve }
spec:
  template:
    spec:
      containers:
        - name: rfmd
          command: [tini, -e, "143", --, sleep]
          args: [infinity]
          livenessProbe: null
          readinessProbe: null
