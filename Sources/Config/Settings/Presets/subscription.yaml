# Subscribers by their own billing interval, and a warning for a missed renewal. A fit improves it.
# Each payment is an order, so usual_gap is the billing interval. It is absent until the second payment.
# A bank debit is pending for days or weeks, so a payment that is under way holds back downgrades and the warning.
ladders:
  - name: subscription
    hold: 21d
    rungs:
      - name: prospect
        label: { en: Not subscribed, zh: 未订阅 }
        rank: 5
        when: orders_total == 0
      # Two renewals were missed. Until a customer's interval is known, one of the shop's longer intervals stands in
      # for it. Even a yearly plan has been renewed after 400 days.
      - name: lapsed
        label: { en: Lapsed, zh: 已流失 }
        rank: 6
        lost: true
        when: >-
          usual_gap >= 1d && since_order > 2 * usual_gap + 7d
          || !(usual_gap >= 1d) && (since_order > 2 * percentile(typical_gap, 90) + 7d || since_order > 400d)
      # The tenth and the three days allow for months of different lengths and for retried payments.
      - name: late
        label: { en: Renewal overdue, zh: 逾期未续 }
        rank: 4
        when: usual_gap >= 1d && since_order > 1.1 * usual_gap + 3d
      - name: loyal
        label: { en: Long-term, zh: 长期订阅 }
        rank: 1
        when: usual_gap >= 1d && orders_total >= 6
      - name: renewed
        label: { en: Renewed, zh: 已续订 }
        rank: 2
        when: usual_gap >= 1d
      - name: first_term
        label: { en: First term, zh: 首期订阅 }
        rank: 3
warnings:
  - name: missed_renewal
    severity: high
    hold: 21d
    when: usual_gap >= 1d && since_order > 1.1 * usual_gap + 3d
