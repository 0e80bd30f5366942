# PostHog events, as PostHog writes them to Kafka. Each shop chooses its own names for purchase and refund events.
# Copy this file, put in your names, and set the input's format to its path.
source: { role: tracker }
events:
  - type: purchase
    when: { /event: order completed }
  - type: refund
    when: { /event: order refunded }
    fields:
      # Takes the customer from the order, because they may have bought before logging in, or a server may send
      # the refund.
      customer_id: { of: order }
      amount: [/properties/refund_amount, /properties/amount]
  - type: click
    when: { /event: [$pageview, $screen, $autocapture, "product *", "cart *"] }
fields:
  event_id: /uuid
  customer_id: /distinct_id
  order_id: /properties/order_id
  amount: [/properties/total, /properties/revenue, /properties/amount]
  currency: /properties/currency
  occurred_at: { at: /timestamp, unit: utc }
