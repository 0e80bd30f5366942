# High, medium and low activity (高活跃 中活跃 低活跃), by clicks and orders.
# One click a day keeps activity(7d) at about 10, and one a week at about 1.5.
ladders:
  - name: engagement
    margin: 1.25
    rungs:
      - name: high
        label: { en: Highly active, zh: 高活跃 }
        rank: 1
        when: activity(7d) >= 5 || orders(30d) >= 2
      - name: medium
        label: { en: Moderately active, zh: 中活跃 }
        rank: 2
        when: idle < 30d
      - name: low
        label: { en: Rarely active, zh: 低活跃 }
        rank: 3
