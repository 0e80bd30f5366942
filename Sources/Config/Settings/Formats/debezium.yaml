# Table rows that Debezium captures (PostgreSQL, MySQL, SQL Server, Oracle): events with rfmd's field names or, with intake: true, order updates.
# With the ExtractNewRecordState transformation, the record is just the row.
# A base64 decimal without a schema needs its scale: fields: { amount: { at: /total, scale: 2 } }
source: { name: debezium, role: database, envelope: debezium, local_timestamps: true }
each: [/after, /payload/after, record]
names: loose
# Debezium's initial snapshot of the table is backfill.
backfill: [{ record/op: r }, { record/payload/op: r }, { /__op: r }]
kind: { at: /type }
# A row that is marked as deleted does not count. Each of these may be a flag or a time.
deleted:
  [/deleted_at, /deleted_on, /deleted_date, /deleted_time, /date_deleted, /delete_at, /delete_date, /delete_time, /deletion_date,
   /deletion_time, /discarded_at, /removed_at, /trashed_at, /deleted, /is_deleted, /is_delete, /is_del, /del_flag, /delete_flag,
   /deleted_flag, /delete_status, /soft_deleted, /removed, /is_removed]
events:
  - type: skip
    when: [{ record/op: [d, t, m] }, { record/payload/op: [d, t, m] }, { /__deleted: true }]
  - type: profile
    when: { /type: profile }
    fields:
      occurred_at: { at: /occurred_at, unit: any, zone: input }
      attributes: { marketing: [/attributes/marketing, /accepts_marketing, /marketing_consent] }
  - type: profile
    when:
      - { record/source/table: [customers, customer, users, members] }
      - { record/payload/source/table: [customers, customer, users, members] }
      - { /__table: [customers, customer, users, members] }
    fields:
      customer_id: [/customer_id, /user_id, /member_id, /id]
      # A snapshot is read long after the change, so only its rows are dated by their own column.
      occurred_at:
        - at: ["record/[op=c]/source/ts_ms", "record/[op=u]/source/ts_ms", "record/payload/[op=c]/source/ts_ms",
               "record/payload/[op=u]/source/ts_ms", "/[__op=c]/__source_ts_ms", "/[__op=u]/__source_ts_ms"]
          unit: ms
        - { at: [/updated_at, /changed_at, /modified_at], unit: any, zone: input }
        - { at: [record/source/ts_ms, record/payload/source/ts_ms, /__source_ts_ms, timestamp], unit: ms }
      attributes:
        region: [/region, /province]
        city: [/city]
        country: [/country]
        born: { at: [/birthday, /birth_date, /date_of_birth, /dob], unit: d }
        gender: [/gender, /sex]
        marketing:
          - { at: [/unsubscribed, /is_unsubscribed, /email_opt_out, /marketing_opt_out, /do_not_email], values: { denied: [true, yes, y] } }
          - [/accepts_marketing, /marketing_consent, /newsletter]
        name: [/full_name, { join: [/first_name, /last_name] }, /name]
        phone: [/phone, /mobile, /telephone]
      attributes_in: { at: /, unit: d }
  # Skip the tables of line items and other order details, whose rows also have an order id.
  - type: skip
    when:
      - { record/source/table: ["*_items", "*_item", "*_lines", "*_line", items, "*_products", "*_details", "*_status_history"], /order_id: "*" }
      - { record/payload/source/table: ["*_items", "*_item", "*_lines", "*_line", items, "*_products", "*_details", "*_status_history"], /order_id: "*" }
  # A purchase with a cancelled or refunded status removes its order. One that is still unpaid is a pending order.
  - type: order
    when: { /type: purchase, /status: [cancelled, canceled, refunded, returned, voided, void, failed, rejected, expired, deleted, removed, trash, trashed] }
    fields:
      status: { value: gone }
  - type: order
    when: { /type: purchase, /status: [pending, "pending*payment", "awaiting*payment", unpaid, draft] }
    fields:
      status: { value: pending }
  - type: purchase
    when: { /type: purchase }
  # Skip refunds that are still pending or were declined.
  - type: skip
    when: { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /status: [requested, pending, open, new, rejected, declined, denied, refused, failed, cancelled, canceled] }
  # This refund row has its own id and refers to the original order.
  - type: refund
    when:
      - { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /orig_order_id: "*" }
      - { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /original_order_id: "*" }
      - { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /parent_order_id: "*" }
      - { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"], /return_of: "*" }
    fields:
      event_id: [/event_id, /refund_id, /order_id, /id]
      order_id: [/orig_order_id, /original_order_id, /parent_order_id, /return_of]
      amount: [/refund_amount, /amount]
      occurred_at: { at: [/refunded_at, /returned_at], unit: any, zone: input }
  - type: refund
    when: { /type: [refund, refunded, return, returned, credit, "credit*note", "credit*memo"] }
    fields:
      event_id: [/event_id, /refund_id, /id]
      amount: [/refund_amount, /amount]
      occurred_at: { at: [/refunded_at, /returned_at], unit: any, zone: input }
  - type: click
    when: { /type: click }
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
  # Date an insert one second earlier, so that it precedes the row's first update even if that has whole-second
  # precision.
  - type: order
    when: [{ record/op: c }, { record/payload/op: c }, { /__op: c }]
    fields:
      customer_id: { of: order }
      updated_at:
        - { at: [/updated_at, /changed_at, /modified_at], unit: any, zone: input }
        - { at: [record/source/ts_ms, record/payload/source/ts_ms, /__source_ts_ms], unit: ms, earlier: 1s }
  - type: order
    fields:
      # The order stays with its first customer id, even if a guest registers later.
      customer_id: { of: order }
fields:
  event_id: /event_id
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
      gone: [gone, cancelled, canceled, cancel, refunded, returned, voided, void, failed, rejected, expired, deleted, removed, trash, trashed]
      else: next
    - { at: /delivery_status, gone: [cancelled, canceled, returned], else: next }
    # In some schemas these fields are Boolean flags rather than amounts.
    - { at: [/refunded, /is_refunded, /returned, /is_returned, /cancelled, /canceled, /is_cancelled, /is_canceled], gone: [true], else: next }
    - { at: [/payment_status, /payment_state, /financial_status], counts: [paid, captured, succeeded, completed, "partially*refunded"], else: next }
    - at: [/status, /order_status]
      counts: [counts, paid, processing, "*shipped", sent, dispatched, "in*transit", "*fulfilled", delivered, completed, complete, done, invoiced, "refund*requested", "partially*"]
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
  # Without a schema, the magnitude of a number determines its unit. Debezium writes columns without a time zone as
  # local time.
  occurred_at: { at: [/occurred_at, /placed_at, /ordered_at, /order_date, /created_at], unit: any, zone: input }
  updated_at:
    - { at: [/updated_at, /changed_at, /modified_at], unit: any, zone: input }
    # Many tables leave that column empty until the first update, so fall back to the time of the change event.
    - { at: [record/source/ts_ms, record/payload/source/ts_ms, /__source_ts_ms, /__ts_ms, record/ts_ms], unit: ms }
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
  action: /action
