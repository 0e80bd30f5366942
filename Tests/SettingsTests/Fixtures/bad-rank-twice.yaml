kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
ladders:
  - name: club
    rungs:
      - { name: a, when: recency < 9, rank: 1 }
      - { name: b, rank: 1 }
