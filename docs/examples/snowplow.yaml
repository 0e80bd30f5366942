# Snowplow's enriched events as JSON, with its e-commerce plugin or the older transactions. Name this file as the input's format.
events:
  - type: purchase
    when: { /unstruct_event_com_snowplowanalytics_snowplow_ecommerce_snowplow_ecommerce_action_1/type: transaction }
    fields:
      order_id: /contexts_com_snowplowanalytics_snowplow_ecommerce_transaction_1/*/transaction_id
      amount: /contexts_com_snowplowanalytics_snowplow_ecommerce_transaction_1/*/revenue
      currency: /contexts_com_snowplowanalytics_snowplow_ecommerce_transaction_1/*/currency
  - type: refund
    when: { /unstruct_event_com_snowplowanalytics_snowplow_ecommerce_snowplow_ecommerce_action_1/type: refund }
    fields:
      # Whoever bought before he logged in, or a server tells of it.
      customer_id: { of: order }
      order_id: /contexts_com_snowplowanalytics_snowplow_ecommerce_refund_1/*/transaction_id
      amount: /contexts_com_snowplowanalytics_snowplow_ecommerce_refund_1/*/refund_amount
      currency: /contexts_com_snowplowanalytics_snowplow_ecommerce_refund_1/*/currency
  # A record for each item follows it, and is skipped.
  - type: purchase
    when: { /event: transaction }
    fields: { order_id: /tr_orderid, amount: /tr_total, currency: /tr_currency }
  - type: click
    when: { /event_name: [page_view, snowplow_ecommerce_action, link_click, add_to_cart, site_search, social_interaction] }
fields:
  event_id: /event_id
  # Who is logged in, else the browser; neither of whoever did not consent.
  customer_id: [/user_id, /contexts_com_snowplowanalytics_snowplow_ecommerce_user_1/*/id, /domain_userid, /network_userid, { of: nobody }]
  # Corrected by the collector's clock.
  occurred_at: [/derived_tstamp, /collector_tstamp]
