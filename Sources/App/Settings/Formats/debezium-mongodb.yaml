# Documents of a collection of orders that Debezium captures from MongoDB.
# With the transformation ExtractNewDocumentState the record is the document alone.
each: [/after, record]
names: loose
# The first documents are what the collection held before.
backfill: [{ record/op: r }, { /__op: r }]
events:
  # Some updates tell only what changed.
  - type: skip
    when: [{ record/op: d }, { record/source/connector: "*", record/after: null }, { /__deleted: true }]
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
  order_id: [/order_id, /order_no, /order_number, /number, /_id]
  customer_id:
    - /customer_id
    - /customer/id
    - /customer/_id
    - /user_id
    - /user/_id
    - /customer
    - /user
    - { at: [/customer/email, /customer_email, /email], case: lower }
    - /buyer_id
  # What is left to pay after a discount comes before the sum of what was ordered.
  amount: [/grand_total, /final_total, /final_amount, /final_price, /pay_amount, /pay_price, /total, /amount, /total_amount, /total_price, /order_total]
  returned:
    - [/total_refunded, /refunded_amount, /amount_refunded, /refund_amount, /refunded_total, /refund_total, /total_refund, /returned]
    # Those that say that they were made, or say nothing.
    - sum:
        - "/refunds/[status=null]/amount"
        - "/refunds/[status=succ*]/amount"
        - "/refunds/[status=complete*]/amount"
        - "/refunds/[status=refunded]/amount"
        - "/refunds/[status=processed]/amount"
        - "/refunds/[status=done]/amount"
        - "/refunds/[status=paid]/amount"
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
  occurred_at: { at: [/placed_at, /ordered_at, /order_date, /created_at], unit: any }
  # When the database changed it.
  updated_at: { at: [record/source/ts_ms, /__source_ts_ms, /__ts_ms, /updated_at, /changed_at], unit: any }
