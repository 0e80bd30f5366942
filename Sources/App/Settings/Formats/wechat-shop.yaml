# 微信小店: orders and after-sales orders as its API has them. Money is in fen.
events:
  # It is asked for, argued about, and counts once the money has gone back.
  - type: refund
    when: { /after_sale_order/status: [MERCHANT_REFUND_SUCCESS, MERCHANT_RETURN_SUCCESS] }
    fields:
      event_id: /after_sale_order/after_sale_order_id
      order_id: /after_sale_order/order_id
      customer_id: /after_sale_order/openid
      amount: { at: /after_sale_order/refund_info/amount, unit: minor }
      occurred_at: { at: /after_sale_order/update_time, unit: s }
  - type: order
    when: { /order/order_id: "*" }
fields:
  order_id: /order/order_id
  # Whoever has several shops under one account names /order/unionid first, here and above.
  customer_id: /order/openid
  # With freight.
  amount: { at: /order/order_detail/price_info/order_price, unit: minor }
  currency: { value: CNY }
  # Not paid, a present not taken, a group not full · paid, sent in part, sent, done · all given back, never paid.
  status: { at: /order/status, pending: [10, 12, 13], counts: [20, 21, 30, 100], gone: [200, 250] }
  occurred_at: { at: /order/create_time, unit: s }
  updated_at: { at: /order/update_time, unit: s }
