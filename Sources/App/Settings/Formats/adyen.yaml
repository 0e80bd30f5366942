# Adyen's standard webhooks: payments, refunds, chargebacks. Payments that are captured by hand: adyen-captures.
each: /notificationItems/*/NotificationRequestItem
test: { record/live: false }
events:
  # The same notification tells of what did not work.
  - type: skip
    when: { /success: false }
  # A card is only looked at, for payments to come.
  - type: skip
    when: { /eventCode: AUTHORISATION, /amount/value: 0 }
  # What is captured was authorised before: one sale.
  - type: purchase
    when: { /eventCode: AUTHORISATION }
    fields:
      # The shop's own reference may be paid in parts, and refunds may have one of their own.
      order_id: /pspReference
      # Adyen names shoppers if the webhook's additional settings say so. If some pay without a name, put { of: nobody } behind these.
      customer_id:
        - /additionalData/shopperReference
        - /additionalData/recurring.shopperReference
        - /additionalData/tokenization.shopperReference
        - { at: /additionalData/shopperEmail, case: lower }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # Without an amount all of the payment goes back.
  - type: refund
    when:
      - { /eventCode: [CANCELLATION, TECHNICAL_CANCEL] }
      - { /eventCode: CANCEL_OR_REFUND, /amount/value: [null, 0] }
      # It may also take back a refund.
      - { /eventCode: REVERSAL, /additionalData/modification.action: [null, cancel, refund] }
    fields:
      customer_id: { of: order }
  - type: refund
    when: { /eventCode: [REFUND, CANCEL_OR_REFUND, CHARGEBACK, CAPTURE_FAILED] }
    fields:
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # The defence of a chargeback was declined after all. All that is told of one dispute has one reference.
  - type: refund
    when: { /eventCode: SECOND_CHARGEBACK }
    fields:
      event_id: { join: [/pspReference, /eventCode] }
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # What went back is there again: a refund failed after it was told, or a chargeback was defended. For the latter Adyen names the payment
  # if the webhook's additional settings include originalReference.
  - type: purchase
    same_order: add
    when: { /eventCode: [REFUND_FAILED, REFUNDED_REVERSED, CHARGEBACK_REVERSED] }
    fields:
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
fields:
  event_id: /pspReference
  order_id: /originalReference
  currency: /amount/currency
  occurred_at: /eventDate
