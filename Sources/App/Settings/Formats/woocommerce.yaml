# WooCommerce's webhooks of orders (X-WC-Webhook-Topic: order.*).
events:
  # A subscription looks like an order, and its payments are orders of their own.
  - type: skip
    when: { /billing_period: "*" }
  - type: order
    when: { /order_key: "*", /status: "*" }
fields:
  order_id: /id
  # Guests have the number 0; they are known by their e-mail address, also if they register later. What the shop enters itself may have neither.
  customer_id: [/customer_id, { at: /billing/email, case: lower }, { of: order }, { of: nobody }]
  amount: /total
  # All refunds so far, each with a minus.
  returned: [{ sum: /refunds/*/total }, { value: 0 }]
  currency: /currency
  status:
    at: /status
    counts: [processing, completed]
    gone: [cancelled, refunded, failed, trash]
    # on-hold waits for a bank transfer; a plugin's own statuses are named by who has them.
    pending: [pending, on-hold, checkout-draft, draft, auto-draft]
  occurred_at: { at: [/date_created_gmt, /date_modified_gmt], unit: utc }
  updated_at: { at: /date_modified_gmt, unit: utc }
