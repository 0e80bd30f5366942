# 神策 (Sensors Data) events. Each shop chooses its event names, so list yours: kind: { purchase: [PayOrder], refund: [RefundOrder] }
source: { name: sensors, role: tracker }
kind: { at: /event }
events:
  - type: profile
    when: { /type: profile_set }
    fields:
      attributes: { name: /properties/$name }
      attributes_in: /properties
  # This rule applies only with identity.
  - type: profile
    when: { /type: track_signup }
    fields: { also: /original_id }
  # Skip other profile, item and identity updates.
  - type: skip
    when: { /type: ["profile_*", "item_*", "track_signup", "track_id_*"] }
  # Skip the events that an app or a page sends without any user action.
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
  # Skip what Sensors Focus records about the shop's own campaigns.
  - type: skip
    when: { /event: ["$PlanMsg*", "$PlanAudience*", "$Journey*"] }
  - type: purchase
    when: { /event: [PayOrder, 支付订单] }
  - type: refund
    when: { /event: [RefundOrder, 退款成功] }
    fields:
      # A refund may also contain the order's total, so the refund fields come first.
      amount: [/properties/refund_amount, /properties/退款金额, /properties/amount]
  - type: click
    when: { /type: track }
fields:
  event_id: { join: [/_track_id, /time, /distinct_id] }
  customer_id: [/login_id, /identities/$identity_login_id, /distinct_id]
  also: /anonymous_id
  # A distinct_id may be an account, so it is anonymous only if the record says so.
  anonymous:
    - { at: [/login_id, /identities/$identity_login_id], values: { "no": "*" } }
    - { at: /type, values: { "no": track_signup } }
    - { at: /properties/$is_login_id, values: { "no": true, "yes": false } }
    - { at: /anonymous_id, values: { "yes": "*" } }
  order_id: [/properties/order_id, /properties/order_no, /properties/订单编号, /properties/订单号]
  amount:
    - /properties/order_actual_amount
    - /properties/pay_amount
    - /properties/实付金额
    - /properties/支付金额
    - /properties/order_amount
    - /properties/订单金额
  # If this field is missing, amounts are in the base currency.
  currency: /properties/currency
  occurred_at: { at: /time, unit: ms }
  # Sensors Data derives the place from the IP address.
  attributes: { region: /properties/$province, city: /properties/$city, country: /properties/$country }
  product: [/properties/product_name, /properties/product_id]
  dimensions_in: /properties
  # These are the preset events. Add your own: fields: { action: { at: /event, values: { cart: [AddToCart] } } }
  action: { at: /event, values: { view: [$pageview, $AppViewScreen, $MPViewScreen], share: $MPShare } }
