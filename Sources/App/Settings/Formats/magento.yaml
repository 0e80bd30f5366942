# Orders and credit memos from the REST API of Magento and Adobe Commerce, with the full order on every change.
zone: UTC
events:
  # A credit memo. A later order update includes its amount in total_refunded.
  - type: refund
    when:
      - { /order_id: "*", /adjustment: "*", /state: [null, 2] }
      - { /order_id: "*", /adjustment_positive: "*", /state: [null, 2] }
    fields:
      event_id: /entity_id
      order_id: /order_id
      amount: /grand_total
      # With the REST API, the order is updated a moment before its credit memo is created.
      occurred_at: { at: /created_at, earlier: 10s }
  # An order is also closed if its items were refunded but its shipping was not.
  - type: order
    when: { /increment_id: "*", /order_id: null, /state: closed, /total_refunded: "*" }
    fields:
      status: [{ at: /total_refunded, gone: [0, "0.0", "0.00*"], counts: ["*"] }]
  # Invoices and shipments also have an increment_id, but unlike orders they have an order_id.
  - type: order
    when: { /increment_id: "*", /order_id: null }
fields:
  order_id: /entity_id
  # Guests have no customer id. They are identified by their e-mail address, even if they register later.
  customer_id: [/customer_id, { at: /customer_email, case: lower }, { of: order }]
  amount: /grand_total
  # total_canceled is the part of the order that was never shipped and so never paid.
  returned: [{ sum: [/total_refunded, /total_canceled] }, { value: 0 }]
  currency: /order_currency_code
  status:
    at: /state
    counts: [processing, complete]
    gone: [canceled, closed]
    pending: [new, pending_payment, payment_review, holded]
  occurred_at: /created_at
  updated_at: /updated_at
