kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
scores: { window: 36h }
