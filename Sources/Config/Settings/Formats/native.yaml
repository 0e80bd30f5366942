# Flat JSON with rfmd's own field names (docs/orders/inputs.md).
source: { name: native, role: events, priority: 3 }
kind:
  at: /type
  purchase: [purchase]
  refund: [refund]
  order: [order]
  click: [click]
  profile: [profile]
  feedback: [feedback]
  erase: [erase]
  merge: [merge]
fields:
  event_id: /event_id
  customer_id: /customer_id
  also: { at: [/also, /also/*] }
  anonymous: /anonymous
  into: /into
  person: /person
  order_id: /order_id
  amount: /amount
  currency: /currency
  status: /status
  occurred_at: /occurred_at
  updated_at: /updated_at
  returned: /returned
  attributes_in: /attributes
  dimensions_in: /
  action: /action
  campaign: /campaign
  feedback: /feedback
  arm: /arm
