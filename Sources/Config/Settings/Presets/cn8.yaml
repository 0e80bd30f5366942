# Eight groups by the means of R, F and M, from 重要价值 to 一般挽留. Needs a fit.
# Every rule states all three comparisons, so none holds without an order or before the first fit.
ladders:
  - name: value_group
    hold: 30d
    rungs:
      - name: key_value
        label: { en: Key value, zh: 重要价值 }
        rank: 1
        when: recency <= mean(recency) && orders(365d) > mean(orders(365d)) && spend(365d) > mean(spend(365d))
      - name: key_develop
        label: { en: "Key, to develop", zh: 重要发展 }
        rank: 2
        when: recency <= mean(recency) && orders(365d) <= mean(orders(365d)) && spend(365d) > mean(spend(365d))
      - name: key_keep
        label: { en: "Key, to keep", zh: 重要保持 }
        rank: 3
        when: recency > mean(recency) && orders(365d) > mean(orders(365d)) && spend(365d) > mean(spend(365d))
      - name: key_win_back
        label: { en: "Key, to win back", zh: 重要挽留 }
        rank: 4
        when: recency > mean(recency) && orders(365d) <= mean(orders(365d)) && spend(365d) > mean(spend(365d))
      - name: general_value
        label: { en: General value, zh: 一般价值 }
        rank: 5
        when: recency <= mean(recency) && orders(365d) > mean(orders(365d)) && spend(365d) <= mean(spend(365d))
      - name: general_develop
        label: { en: "General, to develop", zh: 一般发展 }
        rank: 6
        when: recency <= mean(recency) && orders(365d) <= mean(orders(365d)) && spend(365d) <= mean(spend(365d))
      - name: general_keep
        label: { en: "General, to keep", zh: 一般保持 }
        rank: 7
        when: recency > mean(recency) && orders(365d) > mean(orders(365d)) && spend(365d) <= mean(spend(365d))
      - name: general_win_back
        label: { en: "General, to win back", zh: 一般挽留 }
        rank: 8
        lost: true
        when: recency > mean(recency) && orders(365d) <= mean(orders(365d)) && spend(365d) <= mean(spend(365d))
      - name: unrated
        label: { en: Not rated yet, zh: 暂未分组 }
        rank: 9
