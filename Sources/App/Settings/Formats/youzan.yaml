# 有赞: messages of trades and refunds (trade_*), whose `msg` is URL-encoded JSON.
zone: Asia/Shanghai
test: { /test: true }
events:
  # Later messages of a trade repeat it.
  - type: purchase
    when: { /type: [trade_TradePaid, trade_TradeBuyerPay] }
  # What the seller agreed to, gave back himself, or youzan did for him; each is told once, by an older message or a newer one. None names its customer.
  - type: refund
    when: { /type: [trade_refund_RefundSuccess, trade_refund_RefundSellerAgree, trade_refund_RefundSellerCreated, trade_refund_SysRefund, youzan_trade_RefundSuccess] }
    fields:
      event_id: /msg/refund_id
      order_id: /msg/tid
      customer_id: { of: order }
      amount: /msg/refunded_fee
      occurred_at: /msg/update_time
fields:
  order_id: /msg/full_order_info/order_info/tid
  # buyer_id is 0 for many. Whoever pays at a till may have neither.
  customer_id:
    - /msg/full_order_info/buyer_info/yz_open_id
    - /msg/full_order_info/buyer_info/buyer_id
    - { of: nobody }
  amount: /msg/full_order_info/pay_info/payment
  currency: { value: CNY }
  occurred_at: /msg/full_order_info/order_info/created
