kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
preset: activity
activity: { half_lives: [3d, 28d] }
