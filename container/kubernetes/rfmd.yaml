# rfmd's configuration for all pods. docs/reference/configuration.md describes every key.

# Change these four keys to suit your shop. The currency cannot change after the first start.
kafka:
  bootstrap: "kafka.kafka:9092"
inputs:
  - { topic: shop.events, format: native }
time: { zone: UTC }
money: { currency: EUR }

# These are the settings of 'rfmd init'.
preset: adaptive
outputs: { profiles: true }
identity: {}
visitors: { keep: 30d }
erasure: { within: 30d }
contact: { wait_for_orders: true }

# The pods rely on these.
services: [daemon, cockpit]
http: { listen: "0.0.0.0:9469" }
snapshots: { in_kafka: true, folder: /data/snapshots }
cockpit: { folder: /data/cockpit, socket: /data/cockpit.socket }
deliver: { failover: true, folder: /data/deliver, listen: "0.0.0.0:9471" }
# Only the pod that makes the backups has this variable. The others would report that they find none.
backup: { folder: "${BACKUP_FOLDER:-}" }
