# 有赞 (Youzan) trade and refund messages (trade_*), whose `msg` is URL-encoded JSON.
source: { name: youzan, role: shop }
zone: Asia/Shanghai
test: { /test: true }
events:
  # Later messages about the same trade repeat the purchase, so they are not used.
  - type: purchase
    when: { /type: [trade_TradePaid, trade_TradeBuyerPay] }
  # Refunds that the seller approved, that the seller started, or that Youzan made for the seller. Each is reported
  # once, by either an older or a newer message type. None of them names the customer.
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
  # buyer_id is often 0. A point-of-sale buyer may have neither id.
  customer_id:
    - /msg/full_order_info/buyer_info/yz_open_id
    - /msg/full_order_info/buyer_info/buyer_id
    - { of: nobody }
  amount: /msg/full_order_info/pay_info/payment
  currency: { value: CNY }
  occurred_at: /msg/full_order_info/order_info/created
  # The recipient's name and phone number are encrypted, so they are not read.
  attributes:
    region: /msg/full_order_info/address_info/delivery_province
    city: /msg/full_order_info/address_info/delivery_city
  product: /msg/full_order_info/orders/*/title
  store: /kdt_name
