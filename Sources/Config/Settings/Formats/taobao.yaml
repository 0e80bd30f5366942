# 淘宝 (Taobao) and 天猫 (Tmall) Open Platform messages (taobao_trade_*, taobao_refund_*).
source: { name: taobao, role: shop }
zone: Asia/Shanghai
names: loose
events:
  # Other messages add nothing to these two. They report that a trade was shipped, completed, or closed after a refund.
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
  # Messages have either of these ids, so a refund goes to the customer who paid for the order.
  customer_id: [/content/buyer_open_uid, /content/buyer_nick, { of: order }]
  amount: /content/payment
  currency: { value: CNY }
  occurred_at: { at: [/pub_time, /time], unit: any }
