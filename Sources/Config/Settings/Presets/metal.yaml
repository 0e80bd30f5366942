# Gold, silver and regular cards (金卡 银卡 普通卡) by percentiles of yearly spend. Needs a fit.
# Before the first fit nobody has a card, so that the fit takes none away.
ladders:
  - name: card
    grace: 30d
    margin: 1.25
    rungs:
      - name: gold
        label: { en: Gold, zh: 金卡 }
        rank: 1
        when: spend(365d) > percentile(spend(365d), 95)
      - name: silver
        label: { en: Silver, zh: 银卡 }
        rank: 2
        when: spend(365d) > percentile(spend(365d), 80)
      - name: regular
        label: { en: Regular, zh: 普通卡 }
        rank: 3
        when: spend(365d) > percentile(spend(365d), 50)
      - name: no_card
        label: { en: No card yet, zh: 暂无等级 }
        rank: 4
