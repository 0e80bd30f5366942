# Square's payment, refund, dispute and customer webhooks (payment.*, refund.*, dispute.*, customer.*).
source: { name: square, role: payments, payer_ids: true }
events:
  - type: reject
    when: { /type: [payment.created, payment.updated], /data/object/payment: null }
    expected: "a payment at /data/object/payment: pass Square's events on unchanged, and import the payments that were missed"
  # refunded_money does not include a lost dispute, so it is only a lower bound.
  - type: order
    lower_bound: true
    when: { /type: "payment.*" }
    fields:
      # A Square order may be paid in several parts. Each payment counts as an order.
      order_id: /data/object/payment/id
      # WooCommerce's gateway writes the order's number here.
      order_number: /data/object/payment/reference_id
      # Most point-of-sale buyers are anonymous.
      customer_id:
        - /data/object/payment/customer_id
        - { at: /data/object/payment/buyer_email_address, case: lower }
        - { of: nobody }
      also: { at: /data/object/payment/buyer_email_address, case: lower }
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
      attributes:
        region: [/data/object/payment/shipping_address/administrative_district_level_1, /data/object/payment/billing_address/administrative_district_level_1]
        city: [/data/object/payment/shipping_address/locality, /data/object/payment/billing_address/locality]
        country: [/data/object/payment/shipping_address/country, /data/object/payment/billing_address/country]
        email: /data/object/payment/buyer_email_address
      channel: /data/object/payment/application_details/square_product
      store: /data/object/payment/location_id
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
  # The same refund with an amount of 0 reverses a lost chargeback.
  - type: refund
    when: { /type: "dispute.*", /data/object/dispute/state: won }
    fields:
      event_id: [/data/object/dispute/id, /data/object/dispute/dispute_id]
      order_id: /data/object/dispute/disputed_payment/payment_id
      customer_id: { of: order }
      amount: { value: 0 }
      currency: /data/object/dispute/amount_money/currency
      occurred_at: /data/object/dispute/updated_at
  - type: profile
    when: { /type: [customer.created, customer.updated] }
    fields:
      customer_id: /data/object/customer/id
      also: { at: /data/object/customer/email_address, case: lower }
      occurred_at: [/data/object/customer/updated_at, /created_at]
      attributes:
        region: /data/object/customer/address/administrative_district_level_1
        city: /data/object/customer/address/locality
        country: /data/object/customer/address/country
        born: /data/object/customer/birthday
        joined: /data/object/customer/created_at
        # Square records only the opt-out. A customer who has not unsubscribed may never have agreed.
        marketing: { at: /data/object/customer/preferences/email_unsubscribed, values: { denied: true } }
        name: { join: [/data/object/customer/given_name, /data/object/customer/family_name] }
        email: /data/object/customer/email_address
        phone: /data/object/customer/phone_number
