# 微信小店 (WeChat Shop) orders and after-sales orders from its API. Amounts are in fen.
source: { name: wechat-shop, role: shop }
events:
  # A refund is requested and negotiated first. It counts only when the money has been paid back.
  - type: refund
    when: { /after_sale_order/status: [MERCHANT_REFUND_SUCCESS, MERCHANT_RETURN_SUCCESS] }
    fields:
      event_id: /after_sale_order/after_sale_order_id
      order_id: /after_sale_order/order_id
      customer_id: [/after_sale_order/present_giver_openid, /after_sale_order/openid]
      amount: { at: /after_sale_order/refund_info/amount, unit: minor }
      occurred_at: { at: /after_sale_order/update_time, unit: s }
  - type: order
    when: { /order/order_id: "*" }
  - type: reject
    when: { /errcode: { not: [0, null] } }
    expected: "an order, but WeChat's API sent an error: look up its errcode, and fetch the order again"
fields:
  order_id: /order/order_id
  # A present counts for the giver, who paid. With several shops under one account, use present_giver_unionid and
  # unionid instead, here and in the refund above.
  customer_id: [/order/present_giver_openid, /order/openid]
  # The price includes shipping.
  amount: { at: /order/order_detail/price_info/order_price, unit: minor }
  currency: { value: CNY }
  # pending: unpaid, gift not accepted, group purchase not full. counts: paid, partly shipped, shipped, completed. gone:
  # cancelled as oversold, fully refunded, never paid.
  status: { at: /order/status, pending: [10, 12, 13], counts: [20, 21, 30, 100], gone: [190, 200, 250] }
  occurred_at: { at: /order/create_time, unit: s }
  updated_at: { at: /order/update_time, unit: s }
  # The recipient's name and phone number are masked, so they are not read.
  attributes:
    region: /order/order_detail/delivery_info/address_info/province_name
    city: /order/order_detail/delivery_info/address_info/city_name
  product: /order/order_detail/product_infos/*/title
