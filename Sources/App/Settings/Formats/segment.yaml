# Segment and RudderStack calls that follow their e-commerce specification, single or batched.
each: [/batch/*, record]
events:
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
  order_id: [/properties/order_id, /properties/orderId]
  # total includes shipping and tax.
  amount: [/properties/total, /properties/revenue]
  currency: /properties/currency
  # originalTimestamp is the last resort, because the device's clock may be wrong by years.
  occurred_at: [/timestamp, /originalTimestamp]
