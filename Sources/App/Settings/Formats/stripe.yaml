# Stripe's events of charges and disputes (webhooks, or a destination that writes them to Kafka), also as EventBridge wraps them.
each: [/detail, record]
test: { /livemode: false }
events:
  # One charge speaks several times: when it succeeds, when it is captured, when money goes back. An invoice, a checkout and a payment intent are
  # the same sale once more.
  - type: order
    when:
      /type: [charge.succeeded, charge.refunded]
      /data/object/captured: true
      /api_version: [null, "201*", "2020-*", "2021-*", "2022-*", "2023-*", "2024-*", "*.acacia"]
    fields:
      # In these versions what was not captured is in amount_refunded.
      returned: { at: /data/object/amount_refunded, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  - type: order
    when: { /type: [charge.succeeded, charge.refunded], /data/object/captured: true }
    fields:
      amount: { at: /data/object/amount_captured, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
      returned: { at: /data/object/amount_refunded, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  # It may be captured in part.
  - type: order
    when: { /type: charge.captured }
    fields:
      amount: { at: /data/object/amount_captured, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
      returned: { value: 0 }
  # A chargeback that was lost.
  - type: refund
    when: { /type: charge.dispute.closed, /data/object/status: lost }
    fields:
      event_id: /data/object/id
      order_id: [/data/object/charge/id, /data/object/charge]
      customer_id: { of: order }
      occurred_at: { at: /created, unit: s }
fields:
  order_id: /data/object/id
  # Whoever pays at a terminal may give no name.
  customer_id:
    - /data/object/customer/id
    - /data/object/customer
    - { at: [/data/object/billing_details/email, /data/object/receipt_email], case: lower }
    - { of: nobody }
  amount: { at: /data/object/amount, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  currency: /data/object/currency
  status: { at: /data/object/status, counts: [succeeded], pending: [pending], gone: [failed] }
  occurred_at: { at: /data/object/created, unit: s }
  updated_at: { at: /created, unit: s }
