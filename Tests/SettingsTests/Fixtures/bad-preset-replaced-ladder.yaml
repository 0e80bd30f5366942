kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
preset: adaptive
ladders:
  - name: tier
    rungs: [{ name: lost, when: recency > 90 }, { name: other }]
