# The rules by which `make profile` fits on records.py and replays it again, to cover predictions and grace periods.
kafka: { bootstrap: "127.0.0.1:1" }
inputs: [ { topic: events } ]
time: { clock: event }
money: { currency: USD }
preset: adaptive
