# Orders and credit memos of Magento and Adobe Commerce as their REST API has them, orders whole at every change.
zone: UTC
events:
  # A credit memo. The order says later that it is contained in total_refunded.
  - type: refund
    when:
      - { /order_id: "*", /adjustment: "*", /state: [null, 2] }
      - { /order_id: "*", /adjustment_positive: "*", /state: [null, 2] }
    fields:
      event_id: /entity_id
      order_id: /order_id
      amount: /grand_total
      # By the REST interface the order is told a moment before its credit memo is made.
      occurred_at: { at: /created_at, earlier: 10s }
  # An order is closed also when its items went back and its postage did not.
  - type: order
    when: { /increment_id: "*", /order_id: null, /state: closed, /total_refunded: "*" }
    fields:
      status: [{ at: /total_refunded, gone: [0, "0.0", "0.00*"], counts: ["*"] }]
  # Invoices and shipments have a number too, and name their order.
  - type: order
    when: { /increment_id: "*", /order_id: null }
fields:
  order_id: /entity_id
  # Guests have no number; they are known by their e-mail address, also if they register later.
  customer_id: [/customer_id, { at: /customer_email, case: lower }, { of: order }]
  amount: /grand_total
  # A part that was never sent, and so never paid, is cancelled.
  returned: [{ sum: [/total_refunded, /total_canceled] }, { value: 0 }]
  currency: /order_currency_code
  status:
    at: /state
    counts: [processing, complete]
    gone: [canceled, closed]
    pending: [new, pending_payment, payment_review, holded]
  occurred_at: /created_at
  updated_at: /updated_at
