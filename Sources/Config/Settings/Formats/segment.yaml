# Segment and RudderStack calls that follow their e-commerce specification, single or batched.
source: { name: segment, role: tracker }
each: [/batch/*, record]
events:
  - type: erase
    when: { /type: delete, /userId: "*" }
    fields: { person: { value: true } }
  - type: erase
    when: { /type: delete }
  - type: profile
    when: { /type: identify }
  # This rule applies only with identity.
  - type: profile
    when: { /type: alias }
    fields: { also: /previousId }
  - type: skip
    when: { /type: [identify, page, screen, group, alias] }
  - type: purchase
    when: { /event: [order completed, completed order] }
  # A cancellation refunds the whole order, regardless of the products that it lists.
  - type: refund
    when: { /event: order cancelled }
  # Without a total, the refund is the price of the returned products. Without products, it is the whole order.
  - type: refund
    when: { /event: order refunded }
    fields:
      amount: [/properties/total, /properties/revenue, { sum: /properties/products/*/price, times: quantity }]
  - type: feedback
    when: { /event: [email delivered, email opened, email link clicked, unsubscribed, email marked as spam] }
    fields:
      attributes: { email: /properties/email }
      campaign: [/properties/campaign_name, /properties/campaign_id]
      feedback:
        at: /event
        values: { sent: email delivered, opened: email opened, clicked: email link clicked, unsubscribed: [unsubscribed, email marked as spam] }
kind:
  at: /event
  click:
    - product viewed
    - viewed product
    - product clicked
    - product list viewed
    - product added
    - added product
    - product added to wishlist
    - product shared
    - products searched
    - product reviewed
    - cart viewed
fields:
  event_id: /messageId
  customer_id: [/userId, /anonymousId]
  also: /anonymousId
  anonymous: /anonymousId
  order_id: [/properties/order_id, /properties/orderId]
  # total includes shipping and tax.
  amount: [/properties/total, /properties/revenue]
  currency: /properties/currency
  # originalTimestamp is the last resort, because the device's clock may be wrong by years.
  occurred_at: [/timestamp, /originalTimestamp]
  attributes:
    region: [/traits/address/state, /context/traits/address/state]
    city: [/traits/address/city, /context/traits/address/city]
    country: [/traits/address/country, /context/traits/address/country]
    born: [/traits/birthday, /context/traits/birthday]
    joined: [/traits/createdAt, /context/traits/createdAt, /traits/created_at, /context/traits/created_at]
    email: [/traits/email, /context/traits/email]
    phone: [/traits/phone, /context/traits/phone]
    name:
      - [/traits/name, { join: [/traits/firstName, /traits/lastName] }, { join: [/traits/first_name, /traits/last_name] }]
      - [/context/traits/name, { join: [/context/traits/firstName, /context/traits/lastName] }]
      - { join: [/context/traits/first_name, /context/traits/last_name] }
  # RudderStack's SDKs put the traits of an identify call in its context.
  attributes_in: { at: [/traits, /context/traits] }
  category: /properties/products/*/category
  product: [/properties/products/*/name, /properties/products/*/sku, /properties/products/*/product_id]
  store: /properties/affiliation
  dimensions_in: /properties
  action:
    at: /event
    values:
      view: [product viewed, viewed product]
      cart: [product added, added product]
      share: product shared
      review: product reviewed
