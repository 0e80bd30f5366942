instance: one
kafka: { bootstrap: "BOOTSTRAP", group: released, properties: { session.timeout.ms: "6000" } }
inputs: [{ topic: released.shop }]
partitions: 2
time: { clock: event }
preset: four-tier
emit_from: earliest
identity: {}
erasure: { within: 30d }
snapshots: { folder: FOLDER/snapshots }
cockpit: { folder: FOLDER/cockpit, socket: FOLDER/socket }
outputs:
  topics:
    tier: released.tier
    lifecycle: released.lifecycle
    warnings: released.warnings
    identity: released.identity
    dead_letters: released.dead_letters
    journal: released.journal
    versions: released.versions
    events: released.events
    intake: released.intake
    requests: released.requests
    relay: released.relay
    erased: released.erased
