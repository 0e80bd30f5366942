# rfmd's configuration. 'rfmd validate' checks it, and docs/reference/configuration.md describes every key.
# 'rfmd init --schema' prints a JSON Schema of this file for editors.

kafka:
  bootstrap: "127.0.0.1:48535"
  # properties: { security.protocol: ssl }   # TLS and passwords: docs/operate/secure.md

# Any service can learn every customer's tier from the topic of profiles (docs/events/subscribe.md).
outputs:
  profiles: true

inputs:
  - topic: "shop.flag"
    # docs/orders/mapping.md explains this mapping.
    format: mapped
    fields:
      customer_id: [/customer_id, { of: order }]
      order_id: /order_id
      amount: /total
      currency: /currency
      occurred_at: /created_at
    events:
      - type: order   # the order no longer counts
        when: { /cancelled_at: ["20*", "15*", "16*", "17*", "18*"] }
        fields: { status: { value: gone } }
      - type: reject   # without this entry, an order that lacks its currency is in the base currency
        when: { /currency: null }
        expected: "an order's currency at /currency: correct the input's mapping, and replay it"
      - type: order

# Keeps a guest's history when they register, and moves reassigned orders (docs/people/identity.md).
# List placeholder addresses before the first start, as in identity: { ignore: ["noemail@*"] }.
identity: {}

# Anonymous ids are not customers until they log in or buy (docs/people/identity.md).
visitors: { keep: 30d }

# Honours erase requests. Snapshots are then the only full copy, so back them up (docs/people/erasure.md).
erasure: { within: 30d }

# Nobody gets a win-back because a source has stopped delivering their orders (docs/orders/sources.md).
contact:
  wait_for_orders: true

# The time zone determines when a calendar day starts.
time: { zone: "UTC" }

# The base currency cannot change after the first start.
money:
  currency: "EUR"
  rates: { USD: 0.5 }   # the value of one unit in EUR

# These tiers and warnings are fitted to your customers. 'rfmd presets' lists others.
preset: adaptive

# The daemon serves its metrics here, and 'rfmd status' needs them.
http: { listen: "127.0.0.1:9469" }

# The instances share one health, and never go back to older rules by accident (docs/operate/group.md).
# A service in this list must always run somewhere, so add 'cockpit' once you run one.
services: [daemon]

# Any number of senders may run, and one takes over from another (docs/operate/failover.md).
deliver:
  failover: true
  folder: "/work/main/flag/rfmd-deliver"

# Copies of the snapshots let any instance take over any shard (docs/operate/failover.md).
snapshots:
  in_kafka: true
  # These paths suit an ordinary user. For the service, run 'rfmd init /etc/rfmd/rfmd.yaml' instead.
  folder: "/work/main/flag/rfmd-snapshots"
cockpit:
  folder: "/work/main/flag/rfmd-cockpit"
  socket: "/work/main/flag/rfmd-cockpit.socket"
