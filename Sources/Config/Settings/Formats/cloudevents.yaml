# CloudEvents 1.0, structured or binary, with rfmd's field names in the data. `type` ends with the event kind, as in com.shop.purchase.
source: { name: cloudevents, role: events, envelope: cloudevents, priority: 2 }
kind:
  at: [header/ce_type, /type]
  purchase: [purchase, "*.purchase", "*.purchase.v*"]
  refund: [refund, "*.refund", "*.refund.v*"]
  order: [order, "*.order", "*.order.v*"]
  click: [click, "*.click", "*.click.v*"]
  profile: [profile, "*.profile", "*.profile.v*"]
  feedback: [feedback, "*.feedback", "*.feedback.v*"]
  # A type such as com.shop.wishlist.erase is not about the customer.
  erase: [erase, customer.erase, "*.customer.erase", "*.customer.erase.v*"]
  merge: [merge, customer.merge, "*.customer.merge", "*.customer.merge.v*"]
fields:
  event_id: [/data/event_id, /data_base64/event_id, /event_id, header/ce_id, /id]
  customer_id: [/data/customer_id, /data_base64/customer_id, /customer_id, header/ce_subject, /subject]
  also: { at: [/data/also, /data/also/*, /data_base64/also, /data_base64/also/*, /also, /also/*] }
  anonymous: [/data/anonymous, /data_base64/anonymous, /anonymous]
  into: [/data/into, /data_base64/into, /into]
  person: [/data/person, /data_base64/person, /person]
  order_id: [/data/order_id, /data_base64/order_id, /order_id]
  amount: [/data/amount, /data_base64/amount, /amount]
  currency: [/data/currency, /data_base64/currency, /currency]
  status: [/data/status, /data_base64/status, /status]
  occurred_at: [/data/occurred_at, /data_base64/occurred_at, /occurred_at, header/ce_time, /time]
  updated_at: [/data/updated_at, /data_base64/updated_at, /updated_at]
  returned: [/data/returned, /data_base64/returned, /returned]
  attributes_in: { at: [/data/attributes, /data_base64/attributes, /attributes] }
  dimensions_in: { at: [/data, /data_base64, /] }
  action: [/data/action, /data_base64/action, /action]
  campaign: [/data/campaign, /data_base64/campaign, /campaign]
  feedback: [/data/feedback, /data_base64/feedback, /feedback]
  arm: [/data/arm, /data_base64/arm, /arm]
