# Runs rfmd on Kubernetes (docs/operate/kubernetes.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rfmd
images:
  - { name: rfmd, newName: registry.example/rfmd, newTag: 0.8.0 }
resources: [daemons.yaml, serve.yaml]

# The generated names contain a hash of the contents, so that any change restarts the pods.
configMapGenerator:
  - name: rfmd
    files: [rfmd.yaml]   # also any format files and certificates; they appear in /etc/rfmd
secretGenerator:
  - name: rfmd
    files: []            # such as [kafka-password]; they appear in /run/secrets/rfmd

patches:
  - { path: pods.yaml, target: { kind: StatefulSet } }
  # - { path: token-sidecar.yaml, target: { kind: StatefulSet } }
  # - { path: maintenance.yaml }
