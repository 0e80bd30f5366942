# The rows of a SQL query whose columns have the names of rfmd's fields (docs/orders/sql.md).
source: { name: sql, role: database }
events:
  # A CASE without an ELSE gives NULL, which must not count as paid.
  - type: reject
    when: { /status: null }
    expected: "a status: let the query return 'counts', 'gone' or 'pending' for every row"
  - type: order
fields:
  order_id: /order_id
  order_number: /order_number
  references: /references
  customer_id: [/customer_id, { at: /email, case: lower }, { of: order }, { of: nobody }]
  also: { at: /email, case: lower }
  amount: { at: /amount, decimal: "." }
  returned: { at: /returned, decimal: "." }
  currency: /currency
  status:
    at: /status
    counts: [counts, paid, completed]
    gone: [gone, cancelled, canceled, refunded, void, voided, failed, deleted]
    pending: [pending, unpaid]
  occurred_at: { at: /occurred_at, unit: any }
  updated_at: { at: /updated_at, unit: any }
  attributes_in: /
  dimensions_in: /
