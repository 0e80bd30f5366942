# `make manual` renders docs/ with this (docs/development/decisions/0102). It must suit MkDocs 1.4 and 1.6.
site_name: rfmd manual
site_dir: .build/manual
strict: true
# docs/a/b.md becomes a/b.html. The cockpit's links rely on that, and the pages also open without a server.
use_directory_urls: false
theme:
  name: null
  custom_dir: scripts/docgen/theme
plugins: []
hooks: [scripts/docgen/hooks.py]

markdown_extensions:
  - sane_lists
  # Allows a fence within a list.
  - pymdownx.superfences
  - pymdownx.highlight: { use_pygments: false }
  # The cockpit's content security policy forbids style attributes.
  - tables: { use_align_attribute: true }

nav:
  - Contents: README.md
  - Start:
      - start/tutorial.md
      - start/install.md
      - start/shop.md
      - start/explore.md
      - start/container.md
  - Concepts:
      - concepts/for-marketers.md
      - concepts/for-engineers.md
      - concepts/guarantees.md
      - concepts/glossary.md
  - Orders in:
      - orders/sources.md
      - orders/files.md
      - orders/import.md
      - orders/webhooks.md
      - orders/pull.md
      - orders/sql.md
      - orders/inputs.md
      - orders/mapping.md
      - orders/topics.md
      - orders/dead-letters.md
  - Rules and model:
      - rules/change.md
      - rules/language.md
      - rules/model.md
      - rules/portraits.md
  - Cockpit and campaigns:
      - cockpit/views.md
      - cockpit/campaigns.md
      - cockpit/report.md
      - cockpit/access.md
      - cockpit/settings.md
  - Events out:
      - events/delivery.md
      - events/chats.md
      - events/marketing.md
      - events/apis.md
      - events/subscribe.md
      - events/profiles.md
  - People:
      - people/rights.md
      - people/identity.md
      - people/consent.md
      - people/erasure.md
  - Operate:
      - operate/serve.md
      - operate/configure.md
      - operate/monitor.md
      - operate/failed-start.md
      - operate/recover.md
      - operate/upgrade.md
      - operate/upgrade-older.md
      - operate/secure.md
      - operate/size.md
      - operate/move.md
      - operate/kafka.md
      - operate/kubernetes.md
      - operate/failover.md
      - operate/group.md
  - Reference:
      - reference/configuration.md
      - reference/commands.md
      - reference/presets.md
      - reference/formats.md
      - reference/events.md
      - reference/api.md
      - reference/metrics.md
      - reference/log-codes.md
      - reference/limits.md
  - 简体中文:
      - zh/README.md
      - zh/shop.md
      - zh/for-marketers.md
      - zh/views.md
      - zh/files.md
      - zh/campaigns.md
      - zh/change.md
      - zh/glossary.md
  - For contributors:
      - development/README.md
      - development/architecture.md
      - development/testing.md
      - development/simulation.md
      - development/faults.md
      - development/performance.md
      - development/shops/woocommerce.md
      - development/shops/shopify.md
      - development/decisions/README.md
      - Stored formats:
          - development/formats/backup.md
          - development/formats/cockpit.md
          - development/formats/contacts.md
          - development/formats/edits.md
          - development/formats/fit-record.md
          - development/formats/intake.md
          - development/formats/journal.md
          - development/formats/log.md
          - development/formats/queue.md
          - development/formats/snapshot.md
          - development/formats/snapshot-copy.md
          - development/formats/health.md
          - development/formats/deliveries.md
          - development/formats/version.md
          - development/formats/versions-topic.md
