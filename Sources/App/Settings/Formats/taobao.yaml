# 淘宝, 天猫: messages of the open platform (taobao_trade_*, taobao_refund_*).
zone: Asia/Shanghai
names: loose
events:
  # All others say again what these said: that a trade was shipped, done, or closed after its money had gone back.
  - type: purchase
    when: { /topic: "*TradeBuyerPay" }
  - type: refund
    when: { /topic: "*RefundSuccess" }
    fields:
      event_id: /content/refund_id
      amount: /content/refund_fee
      occurred_at: [/content/modified, /pub_time]
fields:
  order_id: /content/tid
  # Some messages have the one, some the other: a refund goes to whoever paid.
  customer_id: [/content/buyer_open_uid, /content/buyer_nick, { of: order }]
  amount: /content/payment
  currency: { value: CNY }
  occurred_at: { at: [/pub_time, /time], unit: any }
