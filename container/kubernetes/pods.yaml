# What all of rfmd's pods have in common. It meets the Pod Security Standard "restricted".
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: all }
spec:
  serviceName: rfmd
  # No pod waits for another, and a pod that cannot start is replaced as soon as its configuration is corrected.
  podManagementPolicy: Parallel
  template:
    spec:
      # A stop may take 106 s to commit, to copy the snapshots, and to leave the group.
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: rfmd } }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise every start would open rfmd's private files to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: rfmd
          image: rfmd
          # This suits half a million customers who order monthly. The room above the request is for a refit.
          resources:
            requests: { cpu: 250m, memory: 1536Mi }
            limits: { memory: 3Gi }
          ports:
            - { name: metrics, containerPort: 9469 }
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/rfmd, readOnly: true }
            - { name: secrets, mountPath: /run/secrets/rfmd, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: tmp, mountPath: /var/tmp }
      volumes:
        - { name: config, configMap: { name: rfmd } }
        - { name: secrets, secret: { secretName: rfmd, defaultMode: 0440 } }
        - { name: tmp, emptyDir: {} }
