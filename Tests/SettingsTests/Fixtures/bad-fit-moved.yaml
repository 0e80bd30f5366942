kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
fit: { max_moved: 0.2 }
