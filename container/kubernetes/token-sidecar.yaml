# Keeps a token for Kafka in /run/kafka/token. The image is your own, with a program that prints a token.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: all }
spec:
  template:
    spec:
      serviceAccountName: rfmd
      containers:
        - name: rfmd
          volumeMounts:
            - { name: token, mountPath: /run/kafka, readOnly: true }
        - name: token
          image: registry.example/kafka-token:1
          command:
            - /bin/sh
            - -c
            - |
              trap 'exit 0' TERM
              umask 077
              while true; do
                  timeout 30 "$@" > /run/kafka/new && mv /run/kafka/new /run/kafka/token
                  sleep 60 & wait
              done
            - token
          args: [/opt/msk/token, eu-central-1]
          resources:
            requests: { cpu: 10m, memory: 128Mi }
            limits: { memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: token, mountPath: /run/kafka }
      volumes:
        - { name: token, emptyDir: { medium: Memory } }
