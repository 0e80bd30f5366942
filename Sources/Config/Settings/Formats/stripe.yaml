# Stripe's charge, dispute, invoice and customer events (from webhooks or an event destination that writes to Kafka), direct or through EventBridge.
source: { name: stripe, role: payments, envelope: stripe, payer_ids: true }
each: [/detail, record]
test: { /livemode: false }
events:
  - type: reject
    when: { /object: v2.core.event, /type: ["v1.charge.*", v1.invoice.paid] }
    expected: >-
      a snapshot event, but Stripe sent a thin event, which holds no payment: create the event destination again with
      the payload style Snapshot, and import the payments that were missed
  - type: reject
    when: { /type: [charge.succeeded, charge.captured, charge.pending, charge.refunded], /data/object/id: null }
    expected: "a charge at /data/object: pass Stripe's events on unchanged, and import the payments that were missed"
  # A charge produces an event when it succeeds, when it is captured and when it is refunded. Checkout and payment
  # intent events describe the same sale, so they are not used.
  - type: order
    # These events may be dated after a refund that they do not show, so they state no total.
    when:
      - { /type: charge.succeeded, /data/object/captured: true, /data/object/amount_refunded: [0, null] }
      - { /type: charge.captured, /data/object/amount: { at_most: /data/object/amount_captured }, /data/object/amount_refunded: [0, null] }
    fields:
      amount: { at: /data/object/amount_captured, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  # amount_refunded does not include a lost dispute, so it is only a lower bound.
  - type: order
    lower_bound: true
    when:
      /type: [charge.succeeded, charge.refunded]
      /data/object/captured: true
      /api_version: [null, "201*", "2020-*", "2021-*", "2022-*", "2023-*", "2024-*", "*.acacia"]
    fields:
      # In these API versions, amount_refunded includes the amount that was not captured.
      returned: { at: /data/object/amount_refunded, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  - type: order
    lower_bound: true
    when: { /type: [charge.succeeded, charge.refunded], /data/object/captured: true }
    fields:
      amount: { at: /data/object/amount_captured, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
      returned: { at: /data/object/amount_refunded, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  # A charge may be captured only in part.
  - type: order
    when: { /type: charge.captured }
    fields:
      amount: { at: /data/object/amount_captured, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
      returned: { value: 0 }
  # A bank debit that is under way is a pending order, and so is a card payment that is only authorised.
  - type: order
    when: [{ /type: charge.pending }, { /type: charge.succeeded, /data/object/captured: false }]
    fields:
      status: { value: pending }
  # A declined card never was a pending order.
  - type: skip
    when: { /type: charge.failed, /data/object/payment_method_details/type: [card, card_present, interac_present] }
  # No money is on its way any more: the debit failed, or the authorisation expired or was released.
  - type: order
    when: [{ /type: [charge.failed, charge.expired] }, { /type: charge.refunded, /data/object/captured: false }]
    fields:
      status: { value: gone }
  - type: reject
    when: { /type: [charge.succeeded, charge.refunded] }
    expected: "a whole charge, with /data/object/captured: pass Stripe's events on unchanged, and import the payments that were missed"
  # An invoice counts only if it has no charge. This subscriber paid outside Stripe, for example by cheque.
  - type: order
    when:
      /type: invoice.paid
      /data/object/billing_reason: [subscription, subscription_create, subscription_cycle, subscription_update]
      /data/object/amount_paid_off_stripe: { not: [0, null] }
    fields:
      amount: { at: /data/object/amount_paid_off_stripe, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
      status: { value: counts }
      also: { at: /data/object/customer_email, case: lower }
  # A period that was paid from credit or by a coupon has nothing due, so it is an order of 0: the credit counted when
  # it was charged. In older API versions, an invoice that was paid outside Stripe has its amount due. Trials and free
  # plans have no subtotal.
  - type: order
    when:
      - /type: [invoice.paid, invoice.payment_succeeded]
        /data/object/billing_reason: [subscription, subscription_create, subscription_cycle, subscription_update]
        /data/object/amount_paid: 0
        /data/object/total: { not: [0, null, "-*"] }
      - /type: [invoice.paid, invoice.payment_succeeded]
        /data/object/billing_reason: [subscription, subscription_create, subscription_cycle, subscription_update]
        /data/object/paid_out_of_band: true
        /data/object/total: { not: [0, null, "-*"] }
      - /type: [invoice.paid, invoice.payment_succeeded]
        /data/object/billing_reason: [subscription, subscription_cycle]
        /data/object/amount_paid: 0
        /data/object/subtotal: { not: [0, null, "-*"] }
    fields:
      amount: [{ at: /data/object/amount_due, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }, { value: 0 }]
      status: { value: counts }
      also: { at: /data/object/customer_email, case: lower }
  # A lost dispute can still be won. The same refund with an amount of 0 reverses it. Only the status says so, because
  # funds are also reinstated when a dispute of a partly refunded payment is closed.
  - type: refund
    when: { /type: "charge.dispute.*", /data/object/status: won }
    fields:
      event_id: /data/object/id
      order_id: [/data/object/charge/id, /data/object/charge]
      customer_id: { of: order }
      amount: { value: 0 }
      occurred_at: { at: /created, unit: s }
  # A chargeback that the shop lost.
  - type: refund
    when: { /type: charge.dispute.closed, /data/object/status: lost }
    fields:
      event_id: /data/object/id
      order_id: [/data/object/charge/id, /data/object/charge]
      customer_id: { of: order }
      occurred_at: { at: /created, unit: s }
  - type: profile
    when: { /type: [customer.created, customer.updated] }
    fields:
      customer_id: /data/object/id
      also: { at: /data/object/email, case: lower }
      occurred_at: { at: /created, unit: s }
      attributes:
        region: /data/object/address/state
        city: /data/object/address/city
        country: /data/object/address/country
        name: /data/object/name
        email: /data/object/email
        phone: /data/object/phone
fields:
  order_id: /data/object/id
  # The shop's order. WooCommerce's gateway writes its number as order_id, WooPayments as order_number, and Magento's
  # module as "Order #".
  order_number: [/data/object/metadata/order_number, /data/object/metadata/order_id, "/data/object/metadata/Order #"]
  references: [/data/object/payment_intent, /data/object/metadata/order_key]
  # A buyer who pays at a terminal may be anonymous.
  customer_id:
    - /data/object/customer/id
    - /data/object/customer
    - { at: [/data/object/billing_details/email, /data/object/receipt_email], case: lower }
    - { of: nobody }
  also: { at: [/data/object/billing_details/email, /data/object/receipt_email], case: lower }
  amount: { at: /data/object/amount, unit: minor, digits: { ISK: 2, MGA: 0, UGX: 2 } }
  currency: /data/object/currency
  status: { at: /data/object/status, counts: [succeeded], pending: [pending], gone: [failed] }
  occurred_at: { at: /data/object/created, unit: s }
  updated_at: { at: /created, unit: s }
  attributes:
    region: [/data/object/shipping/address/state, /data/object/billing_details/address/state]
    city: [/data/object/shipping/address/city, /data/object/billing_details/address/city]
    country: [/data/object/shipping/address/country, /data/object/billing_details/address/country]
    name: /data/object/billing_details/name
    email: [/data/object/billing_details/email, /data/object/receipt_email]
    phone: /data/object/billing_details/phone
