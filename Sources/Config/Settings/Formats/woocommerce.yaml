# WooCommerce's order and customer webhooks (X-WC-Webhook-Topic: order.*, customer.*).
source: { name: woocommerce, role: shop, proven_with: [stripe, square] }
events:
  # Skip subscriptions. They look like orders, but their payments arrive as separate orders.
  - type: skip
    when: { /billing_period: "*" }
  # Skip baskets. As pending orders, they would hold back a cart reminder.
  - type: skip
    when: { /status: [checkout-draft, auto-draft] }
  # Marketplace plugins repeat an order as one sub-order for each vendor. Instalments, renewals and upsells may have a
  # parent too, but they are payments of their own.
  - type: skip
    when:
      /parent_id: { not: [0, null] }
      /created_via: { not: ["*deposit*", "*balance*", "*subscription*", "*renewal*", "*upsell*"] }
  # WooCommerce's eraser and its retention periods both leave this address.
  - type: erase
    needs: anonymised_orders
    when: { /billing/email: deleted@site.invalid }
    fields: { customer_id: { of: order }, person: { value: true } }
  # WooCommerce sends order.deleted for the trash, with nothing but the id.
  - type: refund
    needs: trashed_orders
    when: { header/X-WC-Webhook-Topic: order.deleted }
    fields: { customer_id: { of: order }, occurred_at: { at: timestamp, unit: ms } }
  # Webhooks are sent late, so an order may have been restored before its deletion arrived.
  - type: order
    needs: trashed_orders
    when:
      header/X-WC-Webhook-Topic: order.restored
      /status: { not: [null, cancelled, refunded, failed, trash, pending, on-hold, draft] }
    fields: { updated_at: { at: timestamp, unit: ms }, returned: [{ sum: /refunds/*/total }, { value: 0 }] }
  # A failed payment is often retried. Without an amount, it never outweighs an import that shows the order as paid.
  - type: order
    when: [{ /order_key: "*", /status: failed }, { /total: "*", /status: failed }]
    fields:
      amount: { value: 0 }
  # Orders that a plugin or a migration created may have neither a key nor a currency.
  - type: order
    when: [{ /order_key: "*", /status: "*", /refunds: [] }, { /total: "*", /status: "*", /refunds: [] }]
    fields:
      returned: { value: 0 }
  # An order from which a plugin has removed the list of refunds states no total, so earlier refunds stay deducted.
  - type: order
    when: [{ /order_key: "*", /status: "*" }, { /total: "*", /status: "*" }]
  - type: reject
    when:
      - { header/X-WC-Webhook-Topic: [order.created, order.updated, order.restored, null], /code: "*", /data/status: "*" }
      - { header/X-WC-Webhook-Topic: [order.created, order.updated, order.restored, null], /code: "woocommerce_*" }
    expected: >-
      an order, but WooCommerce sent an error, as it does when the user who created the webhook was deleted or may not
      read orders: create the webhook again as an administrator, and import the orders that were missed
  - type: reject
    when:
      - { header/X-WC-Webhook-Topic: [order.created, order.updated, order.restored], /webhook_id: null }
      - { /order_key: "*" }
      - { /order/order_key: "*" }
    expected: >-
      an order with its status, total and currency: set the webhook's API version to WP REST API Integration v3, check
      the plugins that change webhooks, and import the orders that were missed
  - type: profile
    when: { /username: "*", /email: "*" }
    fields:
      customer_id: /id
      also: { at: /email, case: lower }
      occurred_at: [{ at: [/date_modified_gmt, /date_created_gmt], unit: utc }, { at: timestamp, unit: ms }]
      attributes:
        joined: /date_created_gmt
        name: { join: [/first_name, /last_name] }
        email: /email
fields:
  order_id: /id
  # Payment providers, trackers and exports may know the order by these names instead.
  order_number: /number
  references: [/transaction_id, /order_key, "/meta_data/[key=_stripe_intent_id]/value"]
  # Guests have the customer id 0. They are identified by their e-mail address. An order
  # that the shop enters manually may have neither.
  customer_id: [/customer_id, { at: /billing/email, case: lower }, { of: order }, { of: nobody }]
  also: { at: /billing/email, case: lower }
  amount: /total
  # All refunds so far, each as a negative amount.
  returned: { sum: /refunds/*/total }
  currency: /currency
  status:
    - at: /status
      counts: [processing, completed]
      gone: [cancelled, refunded, failed, trash]
      # on-hold means waiting for a bank transfer.
      pending: [pending, on-hold, draft]
      else: report
    # Plugins add statuses. Until the input's own fields list one, its orders count if they have been paid.
    - { at: /date_paid_gmt, counts: ["*"], else: next }
    - { at: /status, pending: ["*"], else: next }
  occurred_at: { at: [/date_created_gmt, /date_modified_gmt], unit: utc }
  updated_at: { at: /date_modified_gmt, unit: utc }
  attributes:
    region: [/shipping/state, /billing/state]
    city: [/shipping/city, /billing/city]
    country: [/shipping/country, /billing/country]
    name: { join: [/billing/first_name, /billing/last_name] }
    email: /billing/email
    phone: /billing/phone
  product: /line_items/*/name
  channel: /created_via
  coupon: /coupon_lines/*/code
