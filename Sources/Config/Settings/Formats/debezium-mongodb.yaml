# Order documents that Debezium captures from a MongoDB collection.
# With the ExtractNewDocumentState transformation, the record is just the document.
source: { name: debezium-mongodb, role: database, envelope: debezium, documents: true }
each: [/after, record]
names: loose
# Debezium's initial snapshot of the collection is backfill.
backfill: [{ record/op: r }, { /__op: r }]
# A row that is marked as deleted does not count. Each of these may be a flag or a time.
deleted:
  [/deleted_at, /deleted_on, /deleted_date, /deleted_time, /date_deleted, /delete_at, /delete_date, /delete_time, /deletion_date,
   /deletion_time, /discarded_at, /removed_at, /trashed_at, /deleted, /is_deleted, /is_delete, /is_del, /del_flag, /delete_flag,
   /deleted_flag, /delete_status, /soft_deleted, /removed, /is_removed]
events:
  # Skip deletes, and updates that contain only the changed fields.
  - type: skip
    when: [{ record/op: d }, { record/source/connector: "*", record/after: null }, { /__deleted: true }]
  - type: profile
    when:
      - { record/source/collection: [customers, customer, users, members] }
      - { /__collection: [customers, customer, users, members] }
    fields:
      customer_id: [/customer_id, /user_id, /_id]
      # A snapshot is read long after the change, so only its rows are dated by their own column.
      occurred_at:
        - { at: ["record/[op=c]/source/ts_ms", "record/[op=u]/source/ts_ms", "/[__op=c]/__source_ts_ms", "/[__op=u]/__source_ts_ms"], unit: ms }
        - { at: [/updated_at, /changed_at, record/source/ts_ms, /__source_ts_ms, timestamp], unit: any }
      attributes:
        region: [/region, /province, /address/state]
        city: [/city, /address/city]
        country: [/country, /address/country]
        born: { at: [/birthday, /birth_date, /date_of_birth, /dob], unit: d }
        gender: [/gender, /sex]
        marketing:
          - { at: [/unsubscribed, /is_unsubscribed, /email_opt_out, /marketing_opt_out, /do_not_email], values: { denied: [true, yes, y] } }
          - [/accepts_marketing, /marketing_consent, /newsletter]
        name: [/full_name, { join: [/first_name, /last_name] }, /name]
        phone: [/phone, /mobile, /telephone]
      attributes_in: { at: /, unit: d }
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
  also: { at: [/customer/email, /customer_email, /email], case: lower }
  # The total after discounts takes precedence over the sum of the items.
  amount: [/grand_total, /final_total, /final_amount, /final_price, /pay_amount, /pay_price, /total, /amount, /total_amount, /total_price, /order_total]
  returned:
    - [/total_refunded, /refunded_amount, /amount_refunded, /refund_amount, /refunded_total, /refund_total, /total_refund, /returned]
    # Sum the refunds that succeeded or have no status.
    - sum:
        - "/refunds/[status=null]/amount"
        - "/refunds/[status=succ*]/amount"
        - "/refunds/[status=complete*]/amount"
        - "/refunds/[status=refunded]/amount"
        - "/refunds/[status=processed]/amount"
        - "/refunds/[status=done]/amount"
        - "/refunds/[status=paid]/amount"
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
  occurred_at: { at: [/placed_at, /ordered_at, /order_date, /created_at], unit: any }
  # The time of the change in the database.
  updated_at: { at: [record/source/ts_ms, /__source_ts_ms, /__ts_ms, /updated_at, /changed_at], unit: any }
  # An order's `name` and `state` describe the order, so only names that are unambiguous are read.
  attributes:
    region: [/shipping_state, /shipping_province, /billing_state, /billing_province, /province, /region, /shipping_address/state, /shipping_address/province]
    city: [/shipping_city, /billing_city, /city, /shipping_address/city]
    country: [/shipping_country, /billing_country, /country, /shipping_address/country]
    customer_type: [/customer_type, /customer_group]
    name: [/customer_name, { join: [/customer_first_name, /customer_last_name] }, /customer/name]
    email: [/customer_email, /email, /customer/email]
    phone: [/customer_phone, /phone, /customer/phone]
    # An unticked box at the checkout is no refusal.
    marketing:
      - { at: [/unsubscribed, /is_unsubscribed, /email_opt_out, /marketing_opt_out, /do_not_email], values: { denied: [true, yes, y] } }
      - { at: [/accepts_marketing, /marketing_consent], values: { implied: [true, yes, y], denied: [unsubscribed, denied, "opt*out"] } }
  attributes_in: { at: /attributes, unit: d }
  category: [/category, /items/*/category]
  product: [/product, /product_name, /sku, /product_id, /items/*/name, /items/*/sku, /items/*/product_id]
  channel: [/channel, /sales_channel]
  store: [/store, /store_name, /store_id]
  coupon: [/coupon, /coupon_code, /discount_code]
  dimensions_in: /
