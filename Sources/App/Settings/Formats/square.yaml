# Square's payment, refund and dispute webhooks (payment.*, refund.*, dispute.*).
events:
  - type: order
    when: { /type: "payment.*" }
    fields:
      # A Square order may be paid in several parts. Each payment counts as an order.
      order_id: /data/object/payment/id
      # Most point-of-sale buyers are anonymous.
      customer_id:
        - /data/object/payment/customer_id
        - { at: /data/object/payment/buyer_email_address, case: lower }
        - { of: nobody }
      # total_money includes the tip.
      amount: { at: [/data/object/payment/total_money/amount, /data/object/payment/amount_money/amount], unit: minor }
      returned: [{ at: /data/object/payment/refunded_money/amount, unit: minor }, { value: 0 }]
      currency: [/data/object/payment/total_money/currency, /data/object/payment/amount_money/currency]
      status:
        # A gift card counts when it is bought, because a payment does not say what it was for.
        - { at: /data/object/payment/card_details/card/card_brand, gone: [square_gift_card], else: next }
        - { at: /data/object/payment/status, counts: [completed], gone: [canceled, failed], pending: [approved, pending] }
      occurred_at: /data/object/payment/created_at
      updated_at: /data/object/payment/updated_at
  # Square reports a refund when it is requested and again when it completes. Only the completion counts.
  - type: refund
    when: { /type: "refund.*", /data/object/refund/status: completed }
    fields:
      event_id: /data/object/refund/id
      order_id: /data/object/refund/payment_id
      customer_id: { of: order }
      amount: { at: /data/object/refund/amount_money/amount, unit: minor }
      currency: /data/object/refund/amount_money/currency
      # Use the creation time, because later payment updates include the refund in refunded_money even while it is
      # pending.
      occurred_at: [/data/object/refund/created_at, /data/object/refund/updated_at]
  # A chargeback that the shop lost or did not contest.
  - type: refund
    when: { /type: "dispute.*", /data/object/dispute/state: [lost, accepted] }
    fields:
      event_id: [/data/object/dispute/id, /data/object/dispute/dispute_id]
      order_id: /data/object/dispute/disputed_payment/payment_id
      customer_id: { of: order }
      amount: { at: /data/object/dispute/amount_money/amount, unit: minor }
      currency: /data/object/dispute/amount_money/currency
      occurred_at: /data/object/dispute/updated_at
