# 神策: events of Sensors Data. Shops name theirs themselves; say which are purchases: kind: { purchase: [PayOrder], refund: [RefundOrder] }
kind: { at: /event }
events:
  # Properties of a person, and who somebody is.
  - type: skip
    when: { /type: ["profile_*", "item_*", "track_signup", "track_id_*"] }
  # What an app or a page does by itself.
  - type: skip
    when:
      /event:
        - $AppInstall
        - $AppEnd
        - $AppStartPassively
        - $AppCrashed
        - $AppPageLeave
        - $WebStay
        - $WebPageLoad
        - $WebPageLeave
        - $MPHide
        - $MPPageLeave
        - $AppRemoteConfigChanged
        - $ABTestTrigger
  - type: purchase
    when: { /event: [PayOrder, 支付订单] }
  - type: refund
    when: { /event: [RefundOrder, 退款成功] }
    fields:
      # A refund may repeat what the order came to.
      amount: [/properties/refund_amount, /properties/退款金额, /properties/amount]
  - type: click
    when: { /type: track }
fields:
  event_id: { join: [/_track_id, /time, /distinct_id] }
  customer_id: [/login_id, /identities/$identity_login_id, /distinct_id]
  order_id: [/properties/order_id, /properties/order_no, /properties/订单编号, /properties/订单号]
  amount:
    - /properties/order_actual_amount
    - /properties/pay_amount
    - /properties/实付金额
    - /properties/支付金额
    - /properties/order_amount
    - /properties/订单金额
  # Where there is none, amounts are in the base currency.
  currency: /properties/currency
  occurred_at: { at: /time, unit: ms }
