# The eleven groups of Shopify's RFM customer analysis. Needs a fit, or cut points in `scores`.
# Shopify places a customer by R and by FM, which is (F + M) / 2 rounded down. So FM is 1 if f_score + m_score is at
# most 3, and 2 up to 5, 3 up to 7, 4 up to 9, and 5 at 10.
ladders:
  - name: rfm_group
    hold: 30d
    rungs:
      - name: champions
        label: { en: Champions, zh: 冠军客户 }
        rank: 1
        when: r_score == 5 && f_score + m_score >= 8
      - name: loyal
        label: { en: Loyal, zh: 忠诚客户 }
        rank: 2
        when: r_score >= 3 && f_score + m_score >= 8
      - name: active
        label: { en: Active, zh: 活跃客户 }
        rank: 3
        when: r_score >= 4 && f_score + m_score >= 4
      - name: new
        label: { en: New, zh: 新客户 }
        rank: 4
        when: r_score == 5 && f_score + m_score <= 3
      - name: promising
        label: { en: Promising, zh: 有潜力 }
        rank: 5
        when: r_score == 4 && f_score + m_score <= 3
      - name: needs_attention
        label: { en: Needs attention, zh: 需要关注 }
        rank: 6
        when: r_score == 3 && f_score + m_score >= 6
      - name: previously_loyal
        label: { en: Previously loyal, zh: 曾经忠诚 }
        rank: 7
        when: r_score <= 2 && f_score + m_score == 10
      - name: at_risk
        label: { en: At risk, zh: 有流失风险 }
        rank: 8
        when: r_score <= 2 && f_score + m_score >= 6
      - name: almost_lost
        label: { en: Almost lost, zh: 即将流失 }
        rank: 9
        when: r_score == 3 && f_score + m_score <= 5
      - name: dormant
        label: { en: Dormant, zh: 休眠客户 }
        rank: 10
        lost: true
        when: r_score <= 2 && f_score + m_score <= 5
      - name: prospects
        label: { en: Prospects, zh: 潜在客户 }
        rank: 11
        when: orders_total == 0
      # Buyers wait here until there are cut points for the scores.
      - name: unrated
        label: { en: Not rated yet, zh: 暂未分组 }
        rank: 12
