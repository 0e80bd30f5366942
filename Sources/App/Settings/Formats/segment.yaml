# Calls of Segment and RudderStack with the names of their e-commerce specification, alone or in a batch.
each: [/batch/*, record]
events:
  - type: skip
    when: { /type: [identify, page, screen, group, alias] }
  - type: purchase
    when: { /event: [order completed, completed order] }
  # All of the order, whatever products it lists.
  - type: refund
    when: { /event: order cancelled }
  # Without a sum it is what the products that came back cost; without products it is all of the order.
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
  # total has shipping and tax in it.
  amount: [/properties/total, /properties/revenue]
  currency: /properties/currency
  # The device's own clock may be years off, so it comes last.
  occurred_at: [/timestamp, /originalTimestamp]
