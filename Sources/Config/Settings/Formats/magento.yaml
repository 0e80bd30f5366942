# Orders, credit memos and customers from the REST API of Magento and Adobe Commerce, with the full order on every change.
source: { name: magento, role: shop, proven_with: [stripe, adyen, adyen-captures] }
zone: UTC
events:
  # A credit memo. A later order update includes its amount in total_refunded.
  - type: refund
    when:
      - { /order_id: "*", /adjustment: "*", /state: [null, 2] }
      - { /order_id: "*", /adjustment_positive: "*", /state: [null, 2] }
    fields:
      event_id: /entity_id
      order_id: /order_id
      amount: /grand_total
      # With the REST API, the order is updated a moment before its credit memo is created.
      occurred_at: { at: /created_at, earlier: 10s }
  # An order is also closed if its items were refunded but its shipping was not.
  - type: order
    when: { /increment_id: "*", /order_id: null, /state: closed, /total_refunded: "*" }
    fields:
      status: [{ at: /total_refunded, gone: [0, "0.0", "0.00*"], counts: ["*"] }]
  # Here total_canceled is left out, or a failed payment would look like a refunded one.
  - type: order
    when: { /increment_id: "*", /order_id: null, /state: canceled }
    fields:
      returned: [/total_refunded, { value: 0 }]
  # Invoices and shipments also have an increment_id, but unlike orders they have an order_id.
  # The total is a lower bound, because a credit memo's time may precede the update from before that refund.
  - type: order
    lower_bound: true
    when: { /increment_id: "*", /order_id: null }
  - type: profile
    when: { /id: "*", /group_id: "*", /email: "*" }
    fields:
      customer_id: /id
      also: { at: /email, case: lower }
      occurred_at: [/updated_at, { at: timestamp, unit: ms }]
      attributes:
        region: "/addresses/[default_billing=true]/region/region"
        city: "/addresses/[default_billing=true]/city"
        country: "/addresses/[default_billing=true]/country_id"
        born: /dob
        joined: /created_at
        gender: { at: /gender, values: { male: 1, female: 2 } }
        customer_type: /group_id
        marketing: /extension_attributes/is_subscribed
        name: { join: [/firstname, /lastname] }
        email: /email
        phone: "/addresses/[default_billing=true]/telephone"
  - type: reject
    when: { /message: "*", /entity_id: null, /id: null }
    expected: "an order, but Magento's API sent an error: check the integration's token and its access to sales, and send the orders again"
fields:
  order_id: /entity_id
  # Payment providers, trackers and exports may know the order by these names instead.
  order_number: /increment_id
  references: [/payment/last_trans_id, /payment/cc_trans_id]
  # Guests have no customer id. They are identified by their e-mail address.
  customer_id: [/customer_id, { at: /customer_email, case: lower }, { of: order }]
  also: { at: /customer_email, case: lower }
  amount: /grand_total
  # total_canceled is the part of the order that was never shipped and so never paid.
  returned: [{ sum: [/total_refunded, /total_canceled] }, { value: 0 }]
  currency: /order_currency_code
  status:
    at: /state
    counts: [processing, complete]
    gone: [canceled, closed]
    pending: [new, pending_payment, payment_review, holded]
  occurred_at: /created_at
  updated_at: /updated_at
  attributes:
    region: /billing_address/region
    city: /billing_address/city
    country: /billing_address/country_id
    born: /customer_dob
    gender: { at: /customer_gender, values: { male: 1, female: 2 } }
    customer_type: /customer_group_id
    name: [{ join: [/customer_firstname, /customer_lastname] }, { join: [/billing_address/firstname, /billing_address/lastname] }]
    email: /customer_email
    phone: /billing_address/telephone
  # A configurable product is listed a second time, as its own child.
  product: "/items/[parent_item_id=null]/name"
  store: /store_id
  coupon: /coupon_code
