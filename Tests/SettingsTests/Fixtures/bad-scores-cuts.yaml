kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
scores: { monetary: { cuts: [50, 100, 80, 1000] } }
