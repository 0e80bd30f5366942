kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
scores: { recency: { weight: 0 }, frequency: { weight: 0 }, monetary: { weight: 0 } }
