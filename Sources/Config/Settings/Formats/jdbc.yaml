# Rows of an orders table that a JDBC source connector reads again whenever they change.
# A base64 decimal without a schema needs its scale: fields: { amount: { at: /TOTAL, scale: 2 } }
source: { name: jdbc, role: database, priority: 1 }
names: loose
# A row that is marked as deleted does not count. Each of these may be a flag or a time.
deleted:
  [/deleted_at, /deleted_on, /deleted_date, /deleted_time, /date_deleted, /delete_at, /delete_date, /delete_time, /deletion_date,
   /deletion_time, /discarded_at, /removed_at, /trashed_at, /deleted, /is_deleted, /is_delete, /is_del, /del_flag, /delete_flag,
   /deleted_flag, /delete_status, /soft_deleted, /removed, /is_removed]
events:
  # Skip refunds that are still pending or were declined.
  - type: skip
    when: { /order_type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /status: [requested, pending, open, new, rejected, declined, denied, refused, failed, cancelled, canceled] }
  # This refund row has its own id and refers to the original order.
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
    # The order has a cancellation time, as a date string or an epoch number. A time of all zeros means that it was not
    # cancelled.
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
      # The order stays with its first customer id, even if a guest registers later.
      customer_id: { of: order }
fields:
  order_id: [/order_id, /order_no, /order_number, /id]
  customer_id: [/customer_id, /user_id, /buyer_id, /member_id, { at: [/customer_email, /email], case: lower }]
  also: { at: [/customer_email, /email], case: lower }
  # The total after discounts takes precedence over the sum of the items.
  amount: [/grand_total, /final_total, /final_amount, /final_price, /pay_amount, /pay_price, /total, /total_amount, /total_price, /order_total, /amount]
  returned: [/total_refunded, /refunded_amount, /amount_refunded, /refund_amount, /grand_total_refunded, /refunded_total, /refund_total, /total_refund, /returned, /refunded]
  currency: [/currency, /currency_code, /order_currency_code, /order_currency, /currency_iso_code]
  # To map other status values, set them in the input's own fields: status: { at: /status, counts: [confirmed] }
  status:
    - at: [/status, /order_status, /state, /order_state, /payment_status, /payment_state, /financial_status]
      gone: [cancelled, canceled, cancel, refunded, returned, voided, void, failed, rejected, expired, deleted, removed, trash, trashed]
      else: next
    - { at: /delivery_status, gone: [cancelled, canceled, returned], else: next }
    # In some schemas these fields are Boolean flags rather than amounts.
    - { at: [/refunded, /is_refunded, /returned, /is_returned, /cancelled, /canceled, /is_cancelled, /is_canceled], gone: [true], else: next }
    - { at: [/payment_status, /payment_state, /financial_status], counts: [paid, captured, succeeded, completed, "partially*refunded"], else: next }
    - at: [/status, /order_status]
      counts: [paid, processing, "*shipped", sent, dispatched, "in*transit", "*fulfilled", delivered, completed, complete, done, invoiced, "refund*requested", "partially*"]
      pending: [pending, "pending*payment", "payment*failed", authorized, "awaiting*payment", unpaid, "on*hold"]
      basket: [cart, draft]
    # Quotations and checkout steps are baskets too. Other values are ignored, because `state` may be part of the
    # customer's address.
    - at: [/state, /order_state, /payment_status, /payment_state, /financial_status]
      basket: [cart, draft, quotation, address, delivery, payment, confirm]
      pending: [pending, "pending*payment", "awaiting*", unpaid, authorized]
      else: next
    - { at: /order_status_id, pending: [0], else: next }
    # Fall back to a paid flag if no other field gives the order's status.
    - { at: [/paid, /is_paid], pending: [false], else: next }
    # An order without any status field counts.
    - value: counts
  occurred_at: { at: [/occurred_at, /placed_at, /ordered_at, /order_date, /created_at], unit: any }
  updated_at: { at: [/updated_at, /changed_at, /modified_at], unit: any }
  # An order's `name` and `state` describe the order, so only names that are unambiguous are read.
  attributes:
    region: [/shipping_state, /shipping_province, /billing_state, /billing_province, /province, /region]
    city: [/shipping_city, /billing_city, /city]
    country: [/shipping_country, /billing_country, /country]
    customer_type: [/customer_type, /customer_group]
    name: [/customer_name, { join: [/customer_first_name, /customer_last_name] }]
    email: [/customer_email, /email]
    phone: [/customer_phone, /phone]
    # An unticked box at the checkout is no refusal.
    marketing:
      - { at: [/unsubscribed, /is_unsubscribed, /email_opt_out, /marketing_opt_out, /do_not_email], values: { denied: [true, yes, y] } }
      - { at: [/accepts_marketing, /marketing_consent], values: { implied: [true, yes, y], denied: [unsubscribed, denied, "opt*out"] } }
  attributes_in: { at: /attributes, unit: d }
  category: [/category]
  product: [/product, /product_name, /sku, /product_id]
  channel: [/channel, /sales_channel]
  store: [/store, /store_name, /store_id]
  coupon: [/coupon, /coupon_code, /discount_code]
  dimensions_in: /
