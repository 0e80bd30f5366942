kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
ladders:
  - name: club
    margin: 0.8
    rungs:
      - { name: a, when: recency < 9 }
      - { name: b }
