kafka: { bootstrap: "localhost:9092" }
inputs: [{ topic: shop.events }]
ladders:
  - name: club
    grace: 401d
    rungs:
      - { name: a, when: recency < 9 }
      - { name: b }
