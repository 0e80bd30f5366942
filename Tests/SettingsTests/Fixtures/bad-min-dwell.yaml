kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
ladders:
  - name: club
    min_dwell: 30d
    rungs:
      - { name: a, when: recency < 9 }
      - { name: b }
