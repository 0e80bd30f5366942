# Rows of a table of orders that a JDBC source connector reads again whenever they change.
# Decimals that are base64 without a schema need their scale: fields: { amount: { at: /TOTAL, scale: 2 } }
names: loose
events:
  # One that is not granted yet, or never.
  - type: skip
    when: { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /status: [requested, pending, open, new, rejected, declined, denied, refused, failed, cancelled, canceled] }
  # It names the order that it gives back, and has a number of its own.
  - type: refund
    when:
      - { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /orig_order_id: "*" }
      - { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /original_order_id: "*" }
      - { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /parent_order_id: "*" }
      - { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /return_of: "*" }
    fields:
      event_id: [/event_id, /refund_id, /order_id, /id]
      order_id: [/orig_order_id, /original_order_id, /parent_order_id, /return_of]
      amount: [/refund_amount, /amount]
      occurred_at: { at: [/refunded_at, /returned_at], unit: any }
  - type: refund
    when: { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"] }
    fields:
      event_id: [/event_id, /refund_id, /id]
      amount: [/refund_amount, /amount]
      occurred_at: { at: [/refunded_at, /returned_at], unit: any }
  - type: order
    # A time as a text or a number: zeros mean never.
    when:
      - { /cancelled_at: ["20*", "15*", "16*", "17*", "18*"] }
      - { /canceled_at: ["20*", "15*", "16*", "17*", "18*"] }
      - { /cancelled_on: ["20*", "15*", "16*", "17*", "18*"] }
      - { /cancelled_date: ["20*", "15*", "16*", "17*", "18*"] }
      - { /cancel_date: ["20*", "15*", "16*", "17*", "18*"] }
      - { /cancel_time: ["20*", "15*", "16*", "17*", "18*"] }
      - { /cancellation_date: ["20*", "15*", "16*", "17*", "18*"] }
    fields:
      status: { value: gone }
  - type: order
    fields:
      # Whoever was named first: a guest may register later.
      customer_id: { of: order }
fields:
  order_id: [/order_id, /order_no, /order_number, /id]
  customer_id: [/customer_id, /user_id, /buyer_id, /member_id, { at: [/customer_email, /email], case: lower }]
  # What is left to pay after a discount comes before the sum of what was ordered.
  amount: [/grand_total, /final_total, /final_amount, /final_price, /pay_amount, /pay_price, /total, /total_amount, /total_price, /order_total, /amount]
  returned: [/total_refunded, /refunded_amount, /amount_refunded, /refund_amount, /grand_total_refunded, /refunded_total, /refund_total, /total_refund, /returned, /refunded]
  currency: [/currency, /currency_code, /order_currency_code, /order_currency, /currency_iso_code]
  # What a status says besides is named by an input's own fields: status: { at: /status, counts: [confirmed] }
  status:
    - at: [/status, /order_status, /state, /order_state, /payment_status, /payment_state, /financial_status]
      gone: [cancelled, canceled, cancel, refunded, returned, voided, void, failed, rejected, expired]
      else: next
    - { at: /delivery_status, gone: [cancelled, canceled, returned], else: next }
    # A flag is no sum.
    - { at: [/refunded, /is_refunded, /returned, /is_returned, /cancelled, /canceled, /is_cancelled, /is_canceled], gone: [true], else: next }
    - { at: [/payment_status, /payment_state, /financial_status], counts: [paid, captured, succeeded, completed, "partially*refunded"], else: next }
    - at: [/status, /order_status]
      counts: [paid, processing, "*shipped", sent, dispatched, "in*transit", "*fulfilled", delivered, completed, complete, done, invoiced, "refund*requested", "partially*"]
      pending: [pending, "pending*payment", "payment*failed", authorized, "awaiting*payment", unpaid, "on*hold", draft]
    # A basket, a quotation, or the steps of a checkout. Other words may be a part of the customer's address.
    - at: [/state, /order_state, /payment_status, /payment_state, /financial_status]
      pending: [cart, draft, quotation, address, delivery, payment, confirm, pending, "pending*payment", "awaiting*", unpaid, authorized]
      else: next
    - { at: /order_status_id, pending: [0], else: next }
    # Where nothing else says how an order stands.
    - { at: [/paid, /is_paid], pending: [false], else: next }
    # Orders without such a column count.
    - value: counts
  occurred_at: { at: [/occurred_at, /placed_at, /ordered_at, /order_date, /created_at], unit: any }
  updated_at: { at: [/updated_at, /changed_at, /modified_at], unit: any }
