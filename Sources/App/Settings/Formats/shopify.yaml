# Shopify's webhooks of orders and refunds (X-Shopify-Topic: orders/*, refunds/create), also as EventBridge wraps them, and orders of GraphQL.
each: [/detail/payload, record]
names: loose
test: [{ /test: true }, { /transactions/*/test: true }]
events:
  # It says what was edited, and not what the order comes to. orders/updated follows.
  - type: skip
    when: { /order_edit: "*" }
  # A refund names neither its customer nor its sum, which is what was paid back, in the currency in which he paid: each needs its rate.
  # Whoever has none may leave refunds/create out. orders/updated follows with what is left of the order, in the shop's currency.
  - type: refund
    when:
      - header/X-Shopify-Topic: refunds/create
      - { /order_id: "*", /refund_line_items: "*" }
      - { /order_id: "*", "/transactions/[kind=refund]": "*" }
    fields:
      event_id: /id
      order_id: /order_id
      customer_id: { of: order }
      amount:
        # Shopify Payments says at first that it is pending.
        - sum: ["/transactions/[kind=refund][status=success]/amount", "/transactions/[kind=refund][status=pending]/amount"]
        - value: 0
      currency: /transactions/[kind=refund]/currency
      occurred_at: [/processed_at, /created_at]
  - type: order
    when: [{ /financial_status: "*", /cancelled_at: "*" }, { /display_financial_status: "*", /cancelled_at: "*" }]
    fields:
      status: { value: gone }
      returned: { value: 0 }
  # Money that went back without any item, as a goodwill, is not taken off current_total_price. Transactions are in the buyer's currency: where
  # that is not the shop's, adjustments tell it. An edit that takes items out stands among the refunds too, without money.
  - type: order
    when:
      /financial_status: partially_refunded
      /current_total_price: "*"
      "/refunds/*/transactions/*/currency": { unlike: /currency }
      "/refunds/[transactions=null]": null
    fields:
      returned:
        - sum: "/refunds/[refund_line_items=null]/order_adjustments/[kind=refund_discrepancy]/amount_set/shop_money/amount"
        - value: 0
  - type: order
    when:
      /financial_status: partially_refunded
      /total_price: "*"
      "/refunds/[refund_line_items=null]/transactions/[kind=refund]": "*"
      "/refunds/[transactions=null]": null
    fields:
      amount: /total_price
      returned:
        sum: ["/refunds/*/transactions/[kind=refund][status=success]/amount", "/refunds/*/transactions/[kind=refund][status=pending]/amount"]
  # What the order comes to today: edits and refunds are taken off already.
  - type: order
    when:
      - { /financial_status: "*", /current_total_price: "*" }
      - { /financial_status: "*", /current_total_price_set: "*" }
      - { /display_financial_status: "*", /current_total_price_set: "*" }
    fields:
      returned: { value: 0 }
  # What it came to at first.
  - type: order
    when: [{ /financial_status: "*" }, { /display_financial_status: "*" }]
    fields:
      returned:
        - /total_refunded_set/shop_money/amount
        - sum: ["/refunds/*/transactions/[kind=refund][status=success]/amount", "/refunds/*/transactions/[kind=refund][status=pending]/amount"]
fields:
  # GraphQL has gid://shopify/Order/5830114402561 and displayFinancialStatus.
  order_id: { at: /id, after: / }
  # A guest has no account: he is known by his e-mail address. Whoever buys at a till may give none.
  customer_id:
    - { at: /customer/id, after: / }
    - { at: [/email, /contact_email, /customer/email], case: lower }
    - { of: nobody }
  amount: [/current_total_price, /current_total_price_set/shop_money/amount, /total_price, /total_price_set/shop_money/amount]
  currency: [/currency, /currency_code, /current_total_price_set/shop_money/currency_code, /total_price_set/shop_money/currency_code]
  status:
    at: [/financial_status, /display_financial_status]
    counts: [paid, partially_paid, partially_refunded]
    gone: [refunded, voided]
    pending: [pending, authorized, expired, unpaid]
  occurred_at: [/processed_at, /created_at]
  updated_at: /updated_at
