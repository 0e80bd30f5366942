# Shopify order, refund and customer webhooks (X-Shopify-Topic: orders/*, refunds/create, customers/*), direct or through EventBridge, and GraphQL orders.
source: { name: shopify, role: shop }
each: [/detail/payload, record]
names: loose
test: [{ /test: true }, { /transactions/*/test: true }]
events:
  # The topic customers/redact. Its list of orders may be empty, and it then differs from customers/data_request only in
  # what it lacks.
  - type: erase
    when:
      - header/X-Shopify-Topic: customers/redact
      - record/detail/metadata/X-Shopify-Topic: customers/redact
      - { /orders_to_redact: "*", /customer: "*" }
      - /shop_id: "*"
        /shop_domain: "*"
        /customer: "*"
        /id: null
        /orders_requested: null
        /data_request: null
        header/X-Shopify-Topic: null
        record/detail/metadata/X-Shopify-Topic: null
    fields:
      also: { at: /customer/id, after: / }
      person: { value: true }
  # The topic customers/merge, which also reports merges that failed.
  - type: merge
    when: { /admin_graphql_api_customer_kept_id: "*", /status: completed }
    fields:
      customer_id: { at: /admin_graphql_api_customer_deleted_id, after: / }
      into: { at: /admin_graphql_api_customer_kept_id, after: / }
  # An order edit lists the changes but not the new total. An orders/updated webhook follows it.
  - type: skip
    when: { /order_edit: "*" }
  # A refund has no customer and no total. Its amount is the sum of its transactions, which are in the buyer's currency,
  # so each such currency needs a rate. A shop without those rates can leave out refunds/create, because orders/updated
  # follows with the order's remaining amount in the shop's currency.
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
        # Shopify Payments first reports a refund as pending.
        - sum: ["/transactions/[kind=refund][status=success]/amount", "/transactions/[kind=refund][status=pending]/amount"]
        - value: 0
      currency: /transactions/[kind=refund]/currency
      # The update that includes a refund may be dated a moment before it.
      occurred_at: { at: [/processed_at, /created_at], earlier: 2s }
  # The topics disputes/*, of Shopify Payments. The same refund with an amount of 0 reverses a lost chargeback.
  - type: refund
    when: { /order_id: "*", /type: chargeback, /status: won }
    fields:
      event_id: { join: [/type, /id] }
      order_id: /order_id
      customer_id: { of: order }
      amount: { value: 0 }
      occurred_at: [/finalized_on, { at: timestamp, unit: ms }]
  - type: refund
    when: { /order_id: "*", /type: chargeback, /status: [lost, accepted] }
    fields:
      event_id: { join: [/type, /id] }
      order_id: /order_id
      customer_id: { of: order }
      amount: /amount
      occurred_at: [/finalized_on, { at: timestamp, unit: ms }]
  # The next two events state the total before refunds, so that another record of the same second cannot undo them. An
  # order whose first record is its cancellation has failed, and can still be paid within that second.
  - type: order
    when: { /financial_status: refunded, /total_price: "*" }
    fields:
      amount: /total_price
      returned: /total_price
  - type: order
    when: [{ /financial_status: "*", /cancelled_at: "*" }, { /display_financial_status: "*", /cancelled_at: "*" }]
    fields:
      amount: [/total_price, /total_price_set/shop_money/amount]
      status: { value: gone }
      returned: { value: 0 }
  # The record shows no refund, or not its amount. It states no total, so what was reported earlier stays deducted.
  - type: order
    when:
      /financial_status: [paid, partially_paid, partially_refunded]
      /total_price: "*"
      /current_total_price: { not: { unlike: /total_price } }
      /current_total_price_set/shop_money/amount: { not: { unlike: /total_price } }
      /total_refunded_set: null
      /refunds/*/transactions/*: null
      /refunds/*/order_adjustments/*: null
  # This buyer paid in another currency, so the next two totals are exact: rfmd can convert the refund events only at its
  # own rate. An edit that removes items is listed as a refund without transactions, and lowers current_total_price. The
  # money goes back in a second refund without line items, which must not be deducted again.
  - type: order
    when:
      - /financial_status: partially_refunded
        /current_total_price: { at_most: /total_price }
        "/refunds/[refund_line_items=*]/transactions": []
        /refunds/*/transactions/*/currency: { unlike: /currency }
      - /financial_status: partially_refunded
        /current_total_price: { at_most: /total_price }
        "/refunds/[refund_line_items=*]/transactions": []
        /presentment_currency: { unlike: /currency }
    fields:
      amount: /total_price
      returned: { sum: /total_price, minus: /current_total_price }
  # Any other refund without line items, such as a goodwill refund, is not deducted from current_total_price. Its order
  # adjustment has the amount, which is negative.
  - type: order
    when:
      - /financial_status: [paid, partially_paid, partially_refunded]
        /current_total_price: { at_most: /total_price }
        /refunds/*/transactions/*/currency: { unlike: /currency }
      - /financial_status: partially_refunded
        /current_total_price: { at_most: /total_price }
        /presentment_currency: { unlike: /currency }
        /refunds/*/transactions/*: null
    fields:
      amount: /total_price
      returned:
        sum: /total_price
        minus:
          - /current_total_price
          - "/[financial_status=partially_refunded]/refunds/[refund_line_items=null]/order_adjustments/[kind=refund_discrepancy]/amount_set/shop_money/amount"
  # A refund has failed as a whole. Its event was counted while it was pending, and only an exact total can undo that.
  - type: order
    when:
      /financial_status: [paid, partially_paid, partially_refunded]
      /total_price: "*"
      "/refunds/*/transactions/[kind=refund]/status": [failure, error]
      "/refunds/[transactions/*/status=failure]/transactions/*/status": { not: [success, pending] }
      "/refunds/[transactions/*/status=error]/transactions/*/status": { not: [success, pending] }
      /refunds/*/transactions/*/currency: { not: { unlike: /currency } }
    fields:
      amount: /total_price
      returned:
        - sum: ["/refunds/*/transactions/[kind=refund][status=success]/amount", "/refunds/*/transactions/[kind=refund][status=pending]/amount"]
        - value: 0
  # An order never shows its chargebacks, and may not show the money of every refund. The next totals are therefore
  # only lower bounds. Here, an edit or an open return has changed the order, but no money has gone back.
  - type: order
    lower_bound: true
    when:
      - { /financial_status: [paid, partially_paid], /refunds: [] }
      - { /financial_status: [paid, partially_paid], /refunds/*/transactions: [], /refunds/*/transactions/*: null }
    fields:
      returned: { value: 0 }
  # The order has a refund without line items, and its transactions are in the shop's currency.
  - type: order
    lower_bound: true
    when:
      /financial_status: partially_refunded
      /total_price: "*"
      /current_total_price: "*"
      "/refunds/[refund_line_items=null]/transactions/[kind=refund]": "*"
      /refunds/*/transactions/*/currency: { not: { unlike: /currency } }
    fields:
      amount: /total_price
      returned:
        - sum: ["/refunds/*/transactions/[kind=refund][status=success]/amount", "/refunds/*/transactions/[kind=refund][status=pending]/amount"]
        - { sum: /total_price, minus: /current_total_price }
  # An edit has removed items, and the record does not list the transactions of the refund for them.
  - type: order
    lower_bound: true
    when:
      /financial_status: partially_refunded
      /current_total_price: { at_most: /total_price }
      "/refunds/[refund_line_items=*]/transactions": []
    fields:
      amount: /total_price
      returned:
        - { sum: /total_price, minus: /current_total_price }
        - sum: "/refunds/[refund_line_items=null]/order_adjustments/[kind=refund_discrepancy]/amount_set/shop_money/amount"
  # Otherwise the totals and the order adjustments show what has gone back.
  - type: order
    lower_bound: true
    when: { /financial_status: [paid, partially_paid, partially_refunded], /current_total_price: { at_most: /total_price } }
    fields:
      amount: /total_price
      returned:
        - { sum: /total_price, minus: /current_total_price }
        - sum: /total_price
          minus:
            - /current_total_price
            - "/[financial_status=partially_refunded]/refunds/[refund_line_items=null]/order_adjustments/[kind=refund_discrepancy]/amount_set/shop_money/amount"
  # The total before refunds is not known, so this is the current total, with edits and refunded items already deducted.
  - type: order
    when:
      - { /financial_status: "*", /current_total_price: "*" }
      - { /financial_status: "*", /current_total_price_set: "*" }
      - { /display_financial_status: "*", /current_total_price_set: "*" }
    fields:
      returned:
        - sum: "/[financial_status=partially_refunded]/refunds/[refund_line_items=null]/order_adjustments/[kind=refund_discrepancy]/amount_set/shop_money/amount"
        - value: 0
  # The order has only its original total.
  - type: order
    lower_bound: true
    when: [{ /financial_status: "*" }, { /display_financial_status: "*" }]
    fields:
      returned:
        - /total_refunded_set/shop_money/amount
        - sum:
            - "/[total_refunded_set=null]/refunds/*/transactions/[kind=refund][status=success]/amount"
            - "/[total_refunded_set=null]/refunds/*/transactions/[kind=refund][status=pending]/amount"
  - type: reject
    when:
      - header/X-Shopify-Topic: [orders/create, orders/updated, orders/paid, orders/cancelled, orders/fulfilled, orders/partially_fulfilled]
      - record/detail/metadata/X-Shopify-Topic: [orders/create, orders/updated, orders/paid, orders/cancelled, orders/fulfilled, orders/partially_fulfilled]
    expected: >-
      an order with its financial_status: subscribe without include_fields, so that Shopify sends the whole order, and
      import the orders that were missed
  - type: reject
    when: { /errors: "*", /id: null }
    expected: "an order, but Shopify's API sent an error: check the app's token and its access to orders, and fetch the orders again"
  # The topic customers_email_marketing_consent/update. The states not_subscribed and invalid say nothing.
  - type: profile
    when:
      - { /customer_id: "*", /email_marketing_consent/state: "*" }
      - { /email_address: "*", /email_marketing_consent/state: "*" }
    fields:
      customer_id: [{ at: /customer_id, after: / }, { at: /email_address, case: lower }]
      also: { at: /email_address, case: lower }
      occurred_at: [/email_marketing_consent/consent_updated_at, { at: timestamp, unit: ms }]
      attributes:
        email: /email_address
        marketing: { at: /email_marketing_consent/state, values: { granted: subscribed, pending: pending, denied: [unsubscribed, redacted] } }
  - type: profile
    when:
      - header/X-Shopify-Topic: [customers/create, customers/update]
      - record/detail/metadata/X-Shopify-Topic: [customers/create, customers/update]
      - { /verified_email: "*", header/X-Shopify-Topic: null, record/detail/metadata/X-Shopify-Topic: null }
    fields:
      customer_id: { at: /id, after: / }
      also: { at: /default_email_address/email_address, case: lower }
      occurred_at: [/updated_at, { at: timestamp, unit: ms }]
      attributes:
        region: /default_address/province
        city: /default_address/city
        country: [/default_address/country_code, /default_address/country_code_v2]
        joined: /created_at
        name: { join: [/first_name, /last_name] }
        email: /default_email_address/email_address
        phone: [/default_phone_number/phone_number, /phone, /default_address/phone]
        # The record repeats an old subscription whenever anything changes. Older API versions have only the flag.
        marketing:
          at: [/default_email_address/marketing_state, /email_marketing_consent/state, /email_marketing_consent/marketing_state, /accepts_marketing]
          values: { confirmed: subscribed, implied: true, pending: pending, denied: [unsubscribed, redacted, false] }
fields:
  # GraphQL uses ids such as gid://shopify/Order/5830114402561, and the field displayFinancialStatus.
  order_id: { at: /id, after: / }
  # Trackers and exports may know the order by its name, such as #1001.
  order_number: [/name, /order_number]
  # A guest has no account and is identified by e-mail address. A point-of-sale buyer may have neither.
  customer_id:
    - { at: /customer/id, after: / }
    - { at: [/email, /contact_email, /customer/email, /customer/default_email_address/email_address], case: lower }
    - { of: nobody }
  also: { at: [/email, /contact_email, /customer/email, /customer/default_email_address/email_address], case: lower }
  amount: [/current_total_price, /current_total_price_set/shop_money/amount, /total_price, /total_price_set/shop_money/amount]
  # A gift card counts when it is spent, because an order does not say how much of it was paid by gift card.
  excluded:
    # If the order lists refunded cards: all cards, less their discounts and what was refunded for them.
    - sum: "/[refunds/*/refund_line_items/*/line_item/gift_card=true]/line_items/[gift_card=true]/price"
      times: quantity
      minus:
        - "/line_items/[gift_card=true]/discount_allocations/*/amount"
        - "/refunds/*/refund_line_items/[line_item/gift_card=true]/subtotal"
    # Otherwise the remaining cards, less their discounts. The discount of a removed line is added back.
    - sum:
        - "/line_items/[gift_card=true]/price"
        - "/line_items/[gift_card=true][current_quantity=0]/discount_allocations/*/amount"
      times: [current_quantity, quantity]
      minus: "/line_items/[gift_card=true]/discount_allocations/*/amount"
    # The same for GraphQL with `nodes`.
    - sum: "/[refunds/*/refund_line_items/nodes/*/line_item/is_gift_card=true]/line_items/nodes/[is_gift_card=true]/original_total_set/shop_money/amount"
      minus:
        - "/line_items/nodes/[is_gift_card=true]/discount_allocations/*/allocated_amount_set/shop_money/amount"
        - "/refunds/*/refund_line_items/nodes/[line_item/is_gift_card=true]/subtotal_set/shop_money/amount"
    - sum:
        - "/line_items/nodes/[is_gift_card=true]/original_total_set/shop_money/amount"
        - "/line_items/nodes/[is_gift_card=true][current_quantity=0]/discount_allocations/*/allocated_amount_set/shop_money/amount"
      minus:
        - "/line_items/nodes/[is_gift_card=true]/discount_allocations/*/allocated_amount_set/shop_money/amount"
        - "/line_items/nodes/[is_gift_card=true][current_quantity=0]/original_total_set/shop_money/amount"
    # The same for GraphQL with `edges`.
    - sum: "/[refunds/*/refund_line_items/edges/*/node/line_item/is_gift_card=true]/line_items/edges/*/node/[is_gift_card=true]/original_total_set/shop_money/amount"
      minus:
        - "/line_items/edges/*/node/[is_gift_card=true]/discount_allocations/*/allocated_amount_set/shop_money/amount"
        - "/refunds/*/refund_line_items/edges/*/node/[line_item/is_gift_card=true]/subtotal_set/shop_money/amount"
    - sum:
        - "/line_items/edges/*/node/[is_gift_card=true]/original_total_set/shop_money/amount"
        - "/line_items/edges/*/node/[is_gift_card=true][current_quantity=0]/discount_allocations/*/allocated_amount_set/shop_money/amount"
      minus:
        - "/line_items/edges/*/node/[is_gift_card=true]/discount_allocations/*/allocated_amount_set/shop_money/amount"
        - "/line_items/edges/*/node/[is_gift_card=true][current_quantity=0]/original_total_set/shop_money/amount"
  currency: [/currency, /currency_code, /current_total_price_set/shop_money/currency_code, /total_price_set/shop_money/currency_code]
  status:
    at: [/financial_status, /display_financial_status]
    counts: [paid, partially_paid, partially_refunded]
    gone: [refunded, voided, expired]
    pending: [pending, authorized, unpaid]
  occurred_at: [/processed_at, /created_at]
  updated_at: /updated_at
  attributes:
    region: [/shipping_address/province, /billing_address/province, /customer/default_address/province]
    city: [/shipping_address/city, /billing_address/city, /customer/default_address/city]
    country:
      - [/shipping_address/country_code, /shipping_address/country_code_v2]
      - [/billing_address/country_code, /billing_address/country_code_v2, /customer/default_address/country_code]
    # The shipping address may be that of a gift's recipient, so it supplies no contacts.
    name: [{ join: [/customer/first_name, /customer/last_name] }, /billing_address/name]
    email: [/customer/default_email_address/email_address, /customer/email, /email, /contact_email]
    phone: [/customer/default_phone_number/phone_number, /customer/phone, /phone, /billing_address/phone]
    # An unticked box at the checkout is no refusal.
    marketing:
      at: [/customer/default_email_address/marketing_state, /customer/email_marketing_consent/state,
           /customer/email_marketing_consent/marketing_state, /buyer_accepts_marketing, /customer_accepts_marketing]
      values: { confirmed: subscribed, granted: true, pending: pending, denied: [unsubscribed, redacted] }
      # The box was ticked for the address of the checkout, and the customer may have another one.
      for: [/email, /contact_email]
  product: [/line_items/*/name, /line_items/nodes/*/name, /line_items/edges/*/node/name, /line_items/*/sku]
  # Only GraphQL orders can include the product's type.
  category: [/line_items/nodes/*/product/product_type, /line_items/edges/*/node/product/product_type]
  channel: /source_name
  store: /location_id
  coupon: [/discount_codes/*/code, /discount_codes]
