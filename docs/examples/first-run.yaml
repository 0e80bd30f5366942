# A configuration for trying rfmd out. It uses one local broker, keeps its state in the current folder, and processes old
# events as if they were arriving live.
kafka: { bootstrap: "${BOOTSTRAP:-localhost:9092}" }
inputs: [ { topic: shop.events } ]
time: { clock: event }               # only events advance the clock; the default is real time
money: { currency: USD, rates: { EUR: "1.08" } }
preset: adaptive
snapshots: { folder: rfmd-state }
