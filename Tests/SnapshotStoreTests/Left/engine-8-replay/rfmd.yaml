# Release 27faa4e wrote the snapshot in this folder:
#     rfmd replay --config rfmd.yaml --state state.snapshot events.ndjson
kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
time: { clock: event, zone: UTC }
money: { currency: EUR }
