# Square's webhooks of payments, refunds and disputes (payment.*, refund.*, dispute.*).
events:
  - type: order
    when: { /type: "payment.*" }
    fields:
      # One order may be paid in parts, and each is a payment.
      order_id: /data/object/payment/id
      # Most who pay at a till give no name.
      customer_id:
        - /data/object/payment/customer_id
        - { at: /data/object/payment/buyer_email_address, case: lower }
        - { of: nobody }
      # With the tip.
      amount: { at: [/data/object/payment/total_money/amount, /data/object/payment/amount_money/amount], unit: minor }
      returned: [{ at: /data/object/payment/refunded_money/amount, unit: minor }, { value: 0 }]
      currency: [/data/object/payment/total_money/currency, /data/object/payment/amount_money/currency]
      status: { at: /data/object/payment/status, counts: [completed], gone: [canceled, failed], pending: [approved, pending] }
      occurred_at: /data/object/payment/created_at
      updated_at: /data/object/payment/updated_at
  # It is told when it is asked for, and again when it is done.
  - type: refund
    when: { /type: "refund.*", /data/object/refund/status: completed }
    fields:
      event_id: /data/object/refund/id
      order_id: /data/object/refund/payment_id
      customer_id: { of: order }
      amount: { at: /data/object/refund/amount_money/amount, unit: minor }
      currency: /data/object/refund/amount_money/currency
      # A payment that was told since has it in refunded_money, also while it is pending.
      occurred_at: [/data/object/refund/created_at, /data/object/refund/updated_at]
  # A chargeback that was lost, or that the shop did not fight.
  - type: refund
    when: { /type: "dispute.*", /data/object/dispute/state: [lost, accepted] }
    fields:
      event_id: [/data/object/dispute/id, /data/object/dispute/dispute_id]
      order_id: /data/object/dispute/disputed_payment/payment_id
      customer_id: { of: order }
      amount: { at: /data/object/dispute/amount_money/amount, unit: minor }
      currency: /data/object/dispute/amount_money/currency
      occurred_at: /data/object/dispute/updated_at
