# Adyen's standard webhooks with manual capture, in full or in parts. Only captured amounts count.
source: { name: adyen-captures, role: payments, priority: 1 }
each: /notificationItems/*/NotificationRequestItem
test: { record/live: false }
events:
  # Adyen sends the same notifications for operations that failed.
  - type: skip
    when: { /success: false }
  # An authorisation records who the customer is. Nothing counts until the capture.
  - type: order
    when: { /eventCode: AUTHORISATION }
    fields:
      # The merchant reference is not used, because it may cover several payments, and a refund may have a different
      # one.
      order_id: /pspReference
      # Adyen sends these fields only if they are enabled in the webhook's additional settings. If some shoppers are
      # anonymous, add { of: nobody } at the end of this list.
      customer_id:
        - /additionalData/shopperReference
        - /additionalData/recurring.shopperReference
        - /additionalData/tokenization.shopperReference
        - { at: /additionalData/shopperEmail, case: lower }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
      status: { value: pending }
  - type: purchase
    same_order: add
    when: { /eventCode: CAPTURE }
    fields:
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # A payment that was cancelled before its capture never counted.
  - type: skip
    when:
      - { /eventCode: [CANCELLATION, TECHNICAL_CANCEL] }
      - { /eventCode: CANCEL_OR_REFUND, /additionalData/modification.action: cancel }
  # A refund without an amount refunds everything that was captured.
  - type: refund
    when:
      - { /eventCode: CANCEL_OR_REFUND, /amount/value: [null, 0] }
      # A reversal can also cancel an uncaptured payment or undo a refund, so check its action.
      - { /eventCode: REVERSAL, /additionalData/modification.action: refund }
    fields:
      customer_id: { of: order }
  - type: refund
    when: { /eventCode: [REFUND, CANCEL_OR_REFUND, CHARGEBACK, CAPTURE_FAILED] }
    fields:
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # The defence against a chargeback failed after all. All notifications of a dispute share one reference, so the event
  # id includes the event code. Adyen sends originalReference with this event and with CHARGEBACK_REVERSED only if the
  # webhook's additional settings include it. Otherwise pspReference is tried as the payment's reference.
  - type: refund
    when: { /eventCode: SECOND_CHARGEBACK }
    fields:
      event_id: { join: [/pspReference, /eventCode] }
      order_id: [/originalReference, /pspReference]
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  - type: purchase
    same_order: add
    when: { /eventCode: CHARGEBACK_REVERSED, /originalReference: null }
    fields:
      event_id: { join: [/pspReference, /eventCode] }
      order_id: /pspReference
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
  # The shop gets refunded money back, because a refund failed or was taken back, or a chargeback was defended.
  - type: purchase
    same_order: add
    when: { /eventCode: [REFUND_FAILED, REFUNDED_REVERSED, VOID_PENDING_REFUND, CHARGEBACK_REVERSED] }
    fields:
      customer_id: { of: order }
      amount: { at: /amount/value, unit: minor, digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 } }
fields:
  event_id: /pspReference
  order_id: /originalReference
  # The shop's own name for the payment, which is usually its order number.
  order_number: /merchantReference
  # The shop's own gift cards count when they are bought, because a payment does not say what it was for.
  excluded:
    sum: ["/[paymentMethod=givex]/amount/value", "/[paymentMethod=svs]/amount/value", "/[paymentMethod=valuelink]/amount/value"]
    unit: minor
    digits: { CLP: 2, CVE: 0, IDR: 0, ISK: 2 }
  currency: /amount/currency
  occurred_at: /eventDate
  # Adyen sends these fields only if they are enabled in the webhook's additional settings.
  attributes:
    region: /additionalData/billingAddress.stateOrProvince
    city: /additionalData/billingAddress.city
    country: /additionalData/billingAddress.country
    email: /additionalData/shopperEmail
  channel: /additionalData/shopperInteraction
