kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
preset: [adaptive, metal, cn8, activity]
