# Fans, promising learners and passers-by (铁粉 潜力股 路人甲), by courses bought and lessons viewed.
# Send each lesson view as a click. Two a week keep activity(28d) at about 12.
ladders:
  - name: learner
    margin: 1.25
    rungs:
      - name: fan
        label: { en: Devoted fan, zh: 铁粉 }
        rank: 1
        when: orders(365d) >= 3 || orders(365d) >= 1 && activity(28d) >= 10
      - name: promising
        label: { en: Promising, zh: 潜力股 }
        rank: 2
        when: orders(365d) >= 1 || activity(28d) >= 3
      - name: passer_by
        label: { en: Passer-by, zh: 路人甲 }
        rank: 3
