# Checks that each alert in rfmd.rules.yml fires when it should, and not otherwise.
# Run it with: promtool test rules rfmd.rules.test.yml
rule_files: [rfmd.rules.yml]
evaluation_interval: 1m

tests:
  # A healthy daemon: the lag shrinks, no new records are rejected, and snapshots are not overdue.
  - interval: 1m
    input_series:
      - { series: 'up{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'process_start_time_seconds{job="rfmd", instance="a"}', values: '1000x120' }
      - { series: 'rfmd_ready{job="rfmd", instance="a"}', values: '0x5 1x115' }
      - { series: 'rfmd_brokers_reachable{job="rfmd", instance="a"}', values: '0x2 1x118' }
      - { series: 'rfmd_lag_seconds{job="rfmd", instance="a", shard="0"}', values: '4000-30x120' }
      - { series: 'rfmd_lag_records{job="rfmd", instance="a", shard="0"}', values: '120000-1000x120' }
      - { series: 'rfmd_records_rejected_total{job="rfmd", instance="a", reason="not_json"}', values: '7x120' }
      - { series: 'rfmd_snapshot_unsaved_seconds{job="rfmd", instance="a", shard="0"}', values: '0+60x10 0+60x109' }
      - { series: 'rfmd_snapshot_interval_seconds{job="rfmd", instance="a"}', values: '3600x120' }
      - { series: 'rfmd_recoveries_total{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'process_resident_memory_bytes{job="rfmd", instance="a"}', values: '800x120' }
      - { series: 'rfmd_memory_limit_bytes{job="rfmd", instance="a"}', values: '1000x120' }
      - { series: 'rfmd_state_bytes{job="rfmd", instance="a", shard="0"}', values: '500x120' }
      - { series: 'rfmd_state_limit_bytes{job="rfmd", instance="a"}', values: '1000x120' }
      - { series: 'rfmd_intake_waits{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_fit_held_back{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_actions_paused{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_source_quiet{job="rfmd", instance="a", topic="shop", kind="orders"}', values: '0x120' }
      - { series: 'rfmd_source_unreadable{job="rfmd", instance="a", topic="payments"}', values: '0x120' }
      - { series: 'rfmd_log_free_disk_bytes{job="rfmd", instance="a"}', values: '2000000000x120' }
      - { series: 'rfmd_edits_unusable{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_config_last_reload_successful{job="rfmd", instance="a"}', values: '1x60 0x5 1x55' }
      - { series: 'rfmd_cockpit_defects_total{job="rfmd-cockpit", instance="b"}', values: '0x120' }
      - { series: 'rfmd_cockpit_behind_seconds{job="rfmd-cockpit", instance="b", shard="0"}', values: '0x40 900x10 1x70' }
      - { series: 'rfmd_cockpit_shards_away{job="rfmd-cockpit", instance="b"}', values: '2x10 0x110' }
    promql_expr_test:
      - { expr: 'count(ALERTS) or vector(0)', eval_time: 30m, exp_samples: [{ value: 0 }] }
      - { expr: 'count(ALERTS) or vector(0)', eval_time: 110m, exp_samples: [{ value: 0 }] }

  # Every problem occurs at once, in an instance that still responds to scrapes.
  - interval: 1m
    input_series:
      - { series: 'up{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'process_start_time_seconds{job="rfmd", instance="a"}', values: '1000x120' }
      - { series: 'rfmd_ready{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_brokers_reachable{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_lag_seconds{job="rfmd", instance="a", shard="0"}', values: '0+60x120' }
      - { series: 'rfmd_lag_records{job="rfmd", instance="a", shard="0"}', values: '0+1000x120' }
      - { series: 'rfmd_intake_lag_seconds{job="rfmd", instance="a"}', values: '0+60x120' }
      - { series: 'rfmd_intake_lag_records{job="rfmd", instance="a"}', values: '50x120' }
      - { series: 'rfmd_intake_waits{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'rfmd_fit_held_back{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'rfmd_actions_paused{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'rfmd_source_quiet{job="rfmd", instance="a", topic="shop", kind="orders"}', values: '1x120' }
      - { series: 'rfmd_source_unreadable{job="rfmd", instance="a", topic="payments"}', values: '1x120' }
      - { series: 'rfmd_log_free_disk_bytes{job="rfmd", instance="a"}', values: '500000000x120' }
      - { series: 'rfmd_edits_unusable{job="rfmd", instance="a"}', values: '1x120' }
      - { series: 'rfmd_config_last_reload_successful{job="rfmd", instance="a"}', values: '0x120' }
      - { series: 'rfmd_cockpit_defects_total{job="rfmd-cockpit", instance="b"}', values: '0x30 1x90' }
      - { series: 'rfmd_cockpit_behind_seconds{job="rfmd-cockpit", instance="b", shard="0"}', values: '900x120' }
      - { series: 'rfmd_cockpit_shards_away{job="rfmd-cockpit", instance="c"}', values: '1x120' }
      - { series: 'rfmd_records_rejected_total{job="rfmd", instance="a", reason="not_json"}', values: '0+1x120' }
      - { series: 'rfmd_snapshot_unsaved_seconds{job="rfmd", instance="a", shard="0"}', values: '0+60x120' }
      - { series: 'rfmd_snapshot_interval_seconds{job="rfmd", instance="a"}', values: '300x120' }
      - { series: 'rfmd_recoveries_total{job="rfmd", instance="a"}', values: '0+1x120' }
      - { series: 'process_resident_memory_bytes{job="rfmd", instance="a"}', values: '950x120' }
      - { series: 'rfmd_memory_limit_bytes{job="rfmd", instance="a"}', values: '1000x120' }
      - { series: 'rfmd_state_bytes{job="rfmd", instance="a", shard="0"}', values: '950x120' }
      - { series: 'rfmd_state_limit_bytes{job="rfmd", instance="a"}', values: '1000x120' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 60m
        exp_samples:
          - { labels: '{alertname="RfmdNotReady"}', value: 1 }
          - { labels: '{alertname="RfmdBrokersAway"}', value: 1 }
          - { labels: '{alertname="RfmdLagGrows"}', value: 1 }
          - { labels: '{alertname="RfmdIntakeLagGrows"}', value: 1 }
          - { labels: '{alertname="RfmdIntakeWaits"}', value: 1 }
          - { labels: '{alertname="RfmdRecordsRejected"}', value: 1 }
          - { labels: '{alertname="RfmdSnapshotsOld"}', value: 1 }
          - { labels: '{alertname="RfmdMemoryNearLimit"}', value: 1 }
          - { labels: '{alertname="RfmdStateNearLimit"}', value: 1 }
          - { labels: '{alertname="RfmdCockpitDefect"}', value: 1 }
          - { labels: '{alertname="RfmdCockpitBehind"}', value: 2 }
          - { labels: '{alertname="RfmdConfigurationRefused"}', value: 1 }
          - { labels: '{alertname="RfmdRefitHeldBack"}', value: 1 }
          - { labels: '{alertname="RfmdActionsPaused"}', value: 1 }
          - { labels: '{alertname="RfmdSourceStopped"}', value: 2 }
          - { labels: '{alertname="RfmdOrdersRejected"}', value: 1 }
          - { labels: '{alertname="RfmdDiskNearlyFull"}', value: 1 }
          - { labels: '{alertname="RfmdEditUnusable"}', value: 1 }
          - { labels: '{alertname="RfmdRecoversOften"}', value: 1 }

  # Backups are nightly, have stopped, have never worked (across a restart), or were made once by hand.
  - interval: 5m
    input_series:
      - { series: 'rfmd_backup_last_success_timestamp_seconds{instance="nightly"}', values: '0x20 6000x287 92400x100' }
      - { series: 'rfmd_backup_last_success_timestamp_seconds{instance="stopped"}', values: '1x400' }
      - { series: 'rfmd_backup_last_success_timestamp_seconds{instance="never"}', values: '0x200 stale _ 0x200' }
      - { series: 'rfmd_backup_last_success_timestamp_seconds{instance="manual"}', values: '1x400' }
      - { series: 'rfmd_backup_scheduled{instance="nightly"}', values: '1x400' }
      - { series: 'rfmd_backup_scheduled{instance="stopped"}', values: '1x400' }
      - { series: 'rfmd_backup_scheduled{instance="never"}', values: '1x400' }
      - { series: 'rfmd_backup_scheduled{instance="manual"}', values: '0x400' }
    promql_expr_test:
      - { expr: 'ALERTS{alertname=~"RfmdBackup.*", alertstate="firing"}', eval_time: 29h, exp_samples: [] }
      - expr: 'count by (alertname, instance) (ALERTS{alertname=~"RfmdBackup.*", alertstate="firing"})'
        eval_time: 32h
        exp_samples:
          - { labels: '{alertname="RfmdBackupOld", instance="stopped"}', value: 1 }
          - { labels: '{alertname="RfmdBackupMissing", instance="never"}', value: 1 }

  # The embedded log's disk has an alert of its own, but the disk of an instance on Kafka has none.
  - interval: 1m
    input_series:
      - { series: 'rfmd_health_problems{kind="backup_failed"}', values: '1x10' }
      - { series: 'rfmd_health_problems{kind="webhooks_missed"}', values: '0x10' }
      - { series: 'rfmd_health_problems{kind="source_without_events"}', values: '1x10' }
      - { series: 'rfmd_health_problems{kind="changes_unannounced"}', values: '1x10' }
      - { series: 'rfmd_health_problems{instance="log", kind="disk_nearly_full"}', values: '1x10' }
      - { series: 'rfmd_log_free_disk_bytes{instance="log"}', values: '1000x10' }
      - { series: 'rfmd_health_problems{instance="kafka", kind="disk_nearly_full"}', values: '1x10' }
    promql_expr_test:
      - expr: 'count by (kind) (ALERTS{alertname="RfmdProblem", alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{kind="backup_failed"}', value: 1 }
          - { labels: '{kind="source_without_events"}', value: 1 }
          - { labels: '{kind="changes_unannounced"}', value: 1 }
          - { labels: '{kind="disk_nearly_full"}', value: 1 }

  # Orders that are all rejected, a dead cockpit and an absent service page somebody. Records that are only skipped do not.
  - interval: 1m
    input_series:
      - { series: 'rfmd_source_unreadable{instance="source", topic="orders"}', values: '1x10' }
      - { series: 'rfmd_health_problems{instance="direct", kind="source_without_events"}', values: '1x10' }
      - { series: 'rfmd_records_rejected_total{instance="direct", reason="not_json"}', values: '0+100x10' }
      - { series: 'rfmd_health_problems{instance="skipped", kind="source_without_events"}', values: '1x10' }
      - { series: 'rfmd_records_rejected_total{instance="skipped", reason="not_json"}', values: '3x10' }
      - { series: 'up{job="rfmd", instance="direct"}', values: '1x10' }
      - { series: 'up{job="rfmd-cockpit", instance="cockpit"}', values: '0x10' }
      - { series: 'rfmd_group_problems{job="rfmd", instance="direct", kind="service_absent"}', values: '1x10' }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{severity="critical", alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="RfmdOrdersRejected", instance="source"}', value: 1 }
          - { labels: '{alertname="RfmdOrdersRejected", instance="direct"}', value: 1 }
          - { labels: '{alertname="RfmdCockpitDown", instance="cockpit"}', value: 1 }
          - { labels: '{alertname="RfmdServiceAbsent"}', value: 1 }

  # Of three groups, one serves all shards, one has lost an instance, and one has an instance that is stuck.
  - interval: 1m
    input_series:
      - { series: 'rfmd_group_shards{job="whole", instance="a"}', values: '12x10' }
      - { series: 'rfmd_shards{job="whole", instance="a"}', values: '6x10' }
      - { series: 'rfmd_shards{job="whole", instance="b"}', values: '6 6 0 6x7' }
      - { series: 'rfmd_health_problems{job="whole", instance="a", kind="shards_unserved"}', values: '0x10' }
      - { series: 'rfmd_group_shards{job="lost", instance="a"}', values: '12x10' }
      - { series: 'rfmd_shards{job="lost", instance="a"}', values: '6x10' }
      - { series: 'rfmd_shards{job="lost", instance="b"}', values: '6 stale' }
      - { series: 'rfmd_health_problems{job="stuck", instance="a", kind="shards_unserved"}', values: '1x10' }
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="RfmdShardsUnserved", alertstate="firing"})'
        eval_time: 4m
        exp_samples:
          - { labels: '{job="lost"}', value: 1 }
          - { labels: '{job="stuck"}', value: 1 }

  # An instance stops responding. In the last case, the job has no targets at all.
  - interval: 1m
    input_series:
      - { series: 'up{job="rfmd", instance="a"}', values: '1x10 0x20' }
    alert_rule_test:
      - eval_time: 20m
        alertname: RfmdDown
        exp_alerts:
          - exp_labels: { severity: critical, job: rfmd, instance: a }
            exp_annotations:
              summary: rfmd is down
              description: Prometheus cannot scrape a/metrics. No events are emitted while all instances of the group are down.
              runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDown"
  - interval: 1m
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="RfmdDown", alertstate="firing"})', eval_time: 5m, exp_samples: [{ value: 1 }] }

  # The destination "bad" has every problem, and one sender is down. The destination "good" is only throttled.
  - interval: 1m
    input_series:
      - { series: 'rfmd_deliver_paused{destination="bad", reason="gone"}', values: '1x60' }
      - { series: 'rfmd_deliver_paused{destination="good", reason="throttled"}', values: '1x60' }
      - { series: 'rfmd_deliver_oldest_waiting_seconds{destination="bad"}', values: '4000x60' }
      - { series: 'rfmd_deliver_oldest_waiting_seconds{destination="good"}', values: '300x60' }
      - { series: 'rfmd_deliver_messages{destination="bad", state="refused"}', values: '1x60' }
      - { series: 'rfmd_deliver_messages{destination="bad", state="in_doubt"}', values: '1x60' }
      - { series: 'rfmd_deliver_messages{destination="good", state="waiting"}', values: '9x60' }
      - { series: 'rfmd_deliver_last_loss_timestamp_seconds{destination="bad"}', values: '0x60' }
      - { series: 'rfmd_deliver_last_loss_timestamp_seconds{destination="good"}', values: '-90000x60' }
      - { series: 'rfmd_deliver_queue_fill_ratio{destination="bad"}', values: '1x60' }
      - { series: 'rfmd_deliver_queue_fill_ratio{destination="good"}', values: '0.5x60' }
      - { series: 'rfmd_deliver_stalled{destination="bad"}', values: '1x60' }
      - { series: 'rfmd_deliver_stalled{destination="good"}', values: '0x60' }
      - { series: 'up{job="rfmd-deliver", instance="b"}', values: '0x60' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertname=~"RfmdDelivery.*", alertstate="firing"})'
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="RfmdDeliveryPaused"}', value: 1 }
          - { labels: '{alertname="RfmdDeliveryLate"}', value: 1 }
          - { labels: '{alertname="RfmdDeliveryNeedsReview"}', value: 2 }
          - { labels: '{alertname="RfmdDeliveryLost"}', value: 1 }
          - { labels: '{alertname="RfmdDeliveryQueueFull"}', value: 1 }
          - { labels: '{alertname="RfmdDeliveryStalled"}', value: 2 }

  # The actions of "crm" stay orphaned. The events of "erp" are discarded after 10 minutes.
  - interval: 1m
    input_series:
      - { series: 'rfmd_deliver_orphaned_messages{destination="crm"}', values: '4x20' }
      - { series: 'rfmd_deliver_orphaned_expiry_timestamp_seconds{destination="crm"}', values: '259200x20' }
      - { series: 'rfmd_deliver_orphaned_messages{destination="erp"}', values: '9x10 stale' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="RfmdDeliveryOrphaned", alertstate="firing"})', eval_time: 9m, exp_samples: [{ value: 2 }] }
    alert_rule_test:
      - eval_time: 20m
        alertname: RfmdDeliveryOrphaned
        exp_alerts:
          - exp_labels: { severity: warning, problem: messages_orphaned, destination: crm }
            exp_annotations:
              summary: messages wait for a destination that is not configured
              description: >-
                Messages waiting for crm: 4. The first action expires at 1970-01-04 00:00:00 +0000 UTC.
                Restore the name, or run rfmd deliver move crm NEW_NAME or rfmd deliver discard crm --orphaned.
              runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryOrphaned"

  # Receivers that are unready, down and failing, one with a single failure, and a route with a wrong secret.
  - interval: 1m
    input_series:
      - { series: 'rfmd_receive_ready{instance="a"}', values: '0x30' }
      - { series: 'up{job="rfmd-receive", instance="b"}', values: '0x30' }
      - { series: 'rfmd_receive_requests_total{instance="c", outcome="unavailable"}', values: '0+1x30' }
      - { series: 'rfmd_receive_requests_total{instance="d", outcome="unavailable"}', values: '0x24 1x6' }
      - { series: 'rfmd_receive_requests_total{route="/bad", outcome="stored"}', values: '9x30' }
      - { series: 'rfmd_receive_requests_total{route="/bad", outcome="forged"}', values: '0+1x30' }
      - { series: 'rfmd_receive_requests_total{route="/good", outcome="stored"}', values: '0+9x30' }
      - { series: 'rfmd_receive_requests_total{route="/good", outcome="forged"}', values: '0+1x30' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertname=~"Rfmd(Receiver|Webhooks).*", alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="RfmdReceiverFailing"}', value: 3 }
          - { labels: '{alertname="RfmdWebhooksRefused"}', value: 1 }

  # Spools whose oldest record is 30 and 5 minutes old, one with a record that was set aside, and one without.
  - interval: 1m
    input_series:
      - { series: 'rfmd_receive_spool_oldest_timestamp_seconds{topic="stuck"}', values: '0x30' }
      - { series: 'rfmd_receive_spool_oldest_timestamp_seconds{topic="recent"}', values: '1500x30' }
      - { series: 'rfmd_receive_spool_rejected_records{topic="large"}', values: '1x30' }
      - { series: 'rfmd_receive_spool_rejected_records{topic="recent"}', values: '0x30' }
    promql_expr_test:
      - expr: 'count by (topic) (ALERTS{alertname="RfmdSpoolWaiting", alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - { labels: '{topic="stuck"}', value: 1 }
          - { labels: '{topic="large"}', value: 1 }

  # Rejected erasures and merges, on direct inputs and in the intake, and a merge that does not end.
  - interval: 1m
    input_series:
      - { series: 'rfmd_records_rejected_total{instance="a", reason="erasure_off"}', values: '0x5 1x20' }
      - { series: 'rfmd_records_rejected_total{instance="a", reason="not_json"}', values: '0x5 1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="a", reason="erasure_off"}', values: '0x25' }
      - { series: 'rfmd_intake_records_rejected_total{instance="b", reason="erasure_off"}', values: '0x5 1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="b", reason="erases_alias"}', values: '0x5 1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="b", reason="limit_erasures"}', values: '0x5 1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="b", reason="limit_ids"}', values: '0x5 1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="a", reason="limit_ids"}', values: '3x25' }
      - { series: 'rfmd_identity_oldest_open_merge_seconds{instance="a"}', values: '59x25' }
      - { series: 'rfmd_identity_oldest_open_merge_seconds{instance="b"}', values: '0+60x25' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertname=~"Rfmd(Erasure|Merge).*", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RfmdErasureRejected"}', value: 4 }
          - { labels: '{alertname="RfmdMergeRejected"}', value: 1 }
          - { labels: '{alertname="RfmdMergeStalled"}', value: 1 }

  # On a, the latest orders were rejected. On b, all of the last 100 records were. On c, the mapping only skips them.
  - interval: 1m
    input_series:
      - { series: 'rfmd_source_unreadable{instance="a", topic="orders"}', values: '1x20' }
      - { series: 'rfmd_health_problems{instance="b", kind="source_without_events"}', values: '1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="b", reason="not_json"}', values: '0+10x20' }
      - { series: 'rfmd_health_problems{instance="c", kind="source_without_events"}', values: '1x20' }
      - { series: 'rfmd_intake_records_rejected_total{instance="c", reason="not_json"}', values: '0x20' }
      - { series: 'up{job="rfmd-cockpit", instance="d"}', values: '0x20' }
      - { series: 'rfmd_group_problems{job="rfmd", instance="e", kind="service_absent"}', values: '1x20' }
      - { series: 'up{job="rfmd", instance="e"}', values: '1x20' }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{severity="critical", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RfmdOrdersRejected", instance="a"}', value: 1 }
          - { labels: '{alertname="RfmdOrdersRejected", instance="b"}', value: 1 }
          - { labels: '{alertname="RfmdCockpitDown", instance="d"}', value: 1 }
          - { labels: '{alertname="RfmdServiceAbsent"}', value: 1 }
