# rfmd's configuration, installed as /etc/rfmd/rfmd.yaml. Check it with `rfmd validate`.
# docs/reference/configuration.md describes every key. Only kafka.bootstrap and inputs are required.
# yaml-language-server: $schema=rfmd.schema.json

# instance: shop-1                   # must be unique within the consumer group; defaults to the host name
kafka:
  bootstrap: "localhost:9092"
  group: rfmd
  properties: {}                     # any librdkafka property; pass secrets as { file: PATH } or { credential: NAME }
# schema_registry: { url: "https://registry.example:8081" }   # needed for Avro records; see docs/orders/mapping.md
# http: { listen: "127.0.0.1:9469" }  # serves /metrics, /livez and /readyz; see docs/operate/monitor.md
# cockpit: { customer_link: "https://crm.example/people/{customer_id}" }   # settings for `rfmd cockpit`; see docs/cockpit/views.md
# destinations:                      # the receivers to which `rfmd deliver` sends events
#   - { name: erp, kind: webhook, url: { credential: erp-url }, secrets: [{ credential: erp }], events: [tier, warnings] }
#   - { name: sales, kind: feishu, url: { credential: sales-url }, events: [warnings], digest: 15m }
# deliver: { folder: /var/lib/rfmd-deliver, listen: "127.0.0.1:9471" }   # add 'failover: true' so that another sender can take over
inputs:
  - topic: shop.events               # JSON with rfmd's own field names; see docs/orders/inputs.md
    format: native
    same_order: ignore
# identity: { ignore: ["*@shop.example"] }   # makes one customer of a guest and their account; see docs/people/identity.md
# erasure: { within: 30d }           # carries out erase requests; see docs/people/erasure.md
time:
  zone: UTC                          # the time zone that defines calendar days
  clock: wall
  max_future: 10m
money:
  currency: USD
  rates: { EUR: "1.08" }             # the value of 1 EUR in the base currency
preset: adaptive                     # tiers and warnings fitted to your customers; see docs/reference/presets.md
# ladders: []                        # added to the preset's ladders; one with the same name replaces the preset's
# warnings:
#   - { name: gone_quiet, severity: low, when: "activity_trend < 0.5 && recency >= 14", cooldown: 7d }
# attributes: { region: text, born: date, marketing: consent, name: contact }   # see docs/rules/portraits.md
# dimensions: [category, product, coupon]   # what is collected about each order
# actions: [view, cart]              # what clicks are counted by
# tags:
#   - { name: night_owl, when: "orders(90d, hour >= 22) >= 2" }
# contact: { at_most: { times: 2, in: 7d }, quiet: "21:00-09:00" }   # applies to all playbooks together
# playbooks:                         # actions whose effect is measured against a holdout; see docs/cockpit/campaigns.md
#   - { name: win_back, trigger: { warning: overdue }, holdout: 20%, to: erp, with: { code: BACK10 }, cost: 0.02 }
# campaigns: { feedback: true, margin: 40% }   # reads feedback from marketing systems; see docs/cockpit/campaigns.md
# fit: { every: 30d, max_moved: 20% }   # how often to refit, and how many customers a refit may move
activity: { half_lives: [7d, 28d] }
outputs:
  topics: { tier: rfm.tier-changes, lifecycle: rfm.lifecycle-changes, warnings: rfm.churn-warnings }
  format: structured
snapshots: { folder: /var/lib/rfmd/snapshots, every: 5m, keep: 2 }   # add 'in_kafka: true' so that any instance can take over
# services: [daemon, cockpit]   # one health for all instances, and rules that never go back by accident; see docs/operate/group.md
# limits: { customers_per_shard: 2000000, bytes_per_shard: 512MiB }   # per partition; defaults: 100000000 customers, no byte limit
workers: 1
emit_from: first-start
