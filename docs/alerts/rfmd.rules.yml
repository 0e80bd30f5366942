# Prometheus alerts for conditions that need an operator. They expect a scrape job named rfmd.
# Each alert links to its row in docs/operate/monitor.md.
groups:
  - name: rfmd
    rules:
      - alert: RfmdDown
        expr: >-
          up{job="rfmd"} == 0 or absent(up{job="rfmd"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: rfmd is down
          description: "Prometheus cannot scrape {{ $labels.instance }}/metrics. No events are emitted while all instances of the group are down."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDown"
      - alert: RfmdNotReady
        expr: rfmd_ready == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: rfmd is running but not processing records
          description: "{{ $labels.instance }} has not been ready for ten minutes. `rfmd status` and /readyz?verbose give the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdNotReady"
      - alert: RfmdShardsUnserved
        expr: >-
          max by (job) (rfmd_health_problems{kind="shards_unserved"}) > 0
          or sum by (job) (rfmd_shards) < max by (job) (rfmd_group_shards)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: nobody serves some of rfmd's shards
          description: "No instance has served some shards, or the intake, for two minutes. Their customers get no events."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdShardsUnserved"
      - alert: RfmdServiceAbsent
        expr: >-
          max by (job) (rfmd_group_problems{kind="service_absent"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: a service that must exist runs nowhere
          description: "No machine of the group runs a cockpit, a sender or a receiver that it needs. `rfmd status` says which."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdServiceAbsent"
      - alert: RfmdBrokersAway
        expr: rfmd_brokers_reachable == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: rfmd cannot reach any broker
          description: "{{ $labels.instance }} has not reached a broker for five minutes. It resumes automatically when one responds."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdBrokersAway"
      - alert: RfmdLagGrows
        expr: rfmd_lag_seconds > 300 and deriv(rfmd_lag_records[10m]) >= 0
        for: 10m
        labels: { severity: warning, problem: lag_high }
        annotations:
          summary: rfmd is falling behind
          description: "The oldest uncommitted record of shard {{ $labels.shard }} is {{ $value | humanizeDuration }} old, and the lag is not shrinking."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdLagGrows"
      - alert: RfmdIntakeLagGrows
        expr: rfmd_intake_lag_seconds > 300 and deriv(rfmd_intake_lag_records[10m]) >= 0
        for: 10m
        labels: { severity: warning, problem: lag_high }
        annotations:
          summary: the intake is falling behind
          description: "The oldest unprocessed source record is {{ $value | humanizeDuration }} old, and the lag is not shrinking. No timer fires until that record is read."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdIntakeLagGrows"
      - alert: RfmdIntakeWaits
        expr: rfmd_intake_waits == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: the intake is blocked by a record that it cannot read yet
          description: "All timers are paused too. The log of {{ $labels.instance }} names the record and the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdIntakeWaits"
      - alert: RfmdRecordsRejected
        expr: >-
          sum by (instance, reason) (increase(rfmd_records_rejected_total[15m])) > 0 or sum by (instance, reason) (increase(rfmd_intake_records_rejected_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: rfmd is rejecting records
          description: "About {{ $value | humanize }} records were rejected in 15 minutes with the reason {{ $labels.reason }}. They are in the dead-letter topic."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdRecordsRejected"
      - alert: RfmdOrdersRejected
        expr: >-
          rfmd_source_unreadable == 1
          or rfmd_health_problems{kind="source_without_events"} > 0 and on (instance) (
          increase(rfmd_records_rejected_total[1h]) > 0 or increase(rfmd_intake_records_rejected_total[1h]) > 0)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: rfmd rejects all orders of an input
          description: "{{ $labels.instance }} can use none of the latest records, so customers look silent although they have ordered."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdOrdersRejected"
      - alert: RfmdErasureRejected
        expr: >-
          sum by (instance, reason) (increase(rfmd_records_rejected_total{reason=~"erasure_off|erases_alias|limit_erasures"}[1h])) > 0 or sum by (instance, reason) (increase(rfmd_intake_records_rejected_total{reason=~"erasure_off|erases_alias|limit_erasures"}[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: an erase request was not carried out
          description: "It was rejected with the reason {{ $labels.reason }}, and is in the dead-letter topic."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdErasureRejected"
      - alert: RfmdMergeRejected
        expr: >-
          increase(rfmd_intake_records_rejected_total{reason="limit_ids"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: a merge was not carried out
          description: "The customer would have more ids than identity.max_ids. The request is in the dead-letter topic."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdMergeRejected"
      - alert: RfmdMergeStalled
        expr: >-
          rfmd_identity_oldest_open_merge_seconds > 60
        labels: { severity: warning }
        annotations:
          summary: a merge has been open for over a minute
          description: "Its survivor gets no decisions until the shard of the old id has caught up."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdMergeStalled"
      - alert: RfmdSnapshotsOld
        expr: >-
          rfmd_snapshot_unsaved_seconds > on (instance, job) group_left () 3 * rfmd_snapshot_interval_seconds + 600
        labels: { severity: warning }
        annotations:
          summary: snapshots are not being written
          description: "No snapshot of shard {{ $labels.shard }} has been written for {{ $value | humanizeDuration }}. Recovery takes longer, and fails once the inputs delete the records since the last snapshot."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdSnapshotsOld"
      - alert: RfmdMemoryNearLimit
        expr: process_resident_memory_bytes / on (instance, job) rfmd_memory_limit_bytes > 0.9
        for: 15m
        labels: { severity: warning, problem: memory_nearly_full }
        annotations:
          summary: rfmd is close to its memory limit
          description: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit. The kernel kills the process if it exceeds the limit."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdMemoryNearLimit"
      - alert: RfmdStateNearLimit
        expr: rfmd_state_bytes / on (instance, job) group_left () rfmd_state_limit_bytes > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: a shard is close to its size limit
          description: "Shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of limits.bytes_per_shard. At the limit, new customers are rejected."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdStateNearLimit"
      - alert: RfmdCockpitDown
        expr: >-
          up{job="rfmd-cockpit"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: the cockpit is down
          description: "{{ $labels.instance }} does not respond. Lookups fail, and messages that need a contact wait."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdCockpitDown"
      - alert: RfmdCockpitDefect
        expr: increase(rfmd_cockpit_defects_total[1d]) > 0
        labels: { severity: critical }
        annotations:
          summary: the cockpit found a bug in rfmd
          description: "{{ $labels.instance }} replayed a committed batch with all of its records, and the digest did not match the daemon's."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdCockpitDefect"
      - alert: RfmdCockpitBehind
        expr: max by (instance) (rfmd_cockpit_behind_seconds) > 300 or max by (instance) (rfmd_cockpit_shards_away) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: the cockpit is behind the daemon
          description: "For 15 minutes, query results from {{ $labels.instance }} have been stale or have lacked some customers."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdCockpitBehind"
      - alert: RfmdConfigurationRefused
        expr: rfmd_config_last_reload_successful == 0
        for: 10m
        labels: { severity: warning, problem: reload_rejected }
        annotations:
          summary: rfmd rejected a new configuration
          description: "{{ $labels.instance }} keeps using the previous configuration. Its next start reads the file again, and may fail."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdConfigurationRefused"
      - alert: RfmdBackupOld
        expr: time() - (rfmd_backup_last_success_timestamp_seconds > 0) > 30 * 3600 and rfmd_backup_scheduled == 1
        labels: { severity: warning, problem: backup_overdue }
        annotations:
          summary: the nightly backup is overdue
          description: "The last good backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdBackupOld"
      # The range keeps a restart from resetting the wait.
      - alert: RfmdBackupMissing
        expr: max_over_time(rfmd_backup_last_success_timestamp_seconds[1h]) == 0
        for: 30h
        labels: { severity: warning }
        annotations:
          summary: there is no backup
          description: "{{ $labels.instance }} finds no good backup in backup.folder."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdBackupMissing"
      - alert: RfmdActionsPaused
        expr: rfmd_actions_paused == 1
        labels: { severity: warning, problem: actions_paused }
        annotations:
          summary: campaign actions are paused
          description: "{{ $labels.instance }} may have lost opt-outs or campaign entries, and contacts nobody until rfmd resume."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdActionsPaused"
      - alert: RfmdSourceStopped
        expr: rfmd_source_quiet == 1 or rfmd_source_unreadable == 1
        for: 5m
        labels: { severity: warning, problem: source_stopped }
        annotations:
          summary: a source has stopped delivering
          description: "{{ $labels.instance }} gets nothing usable from {{ $labels.topic }}, so customers may look silent although they have ordered."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdSourceStopped"
      - alert: RfmdDiskNearlyFull
        expr: rfmd_log_free_disk_bytes < 2^30
        for: 5m
        labels: { severity: warning, problem: disk_nearly_full }
        annotations:
          summary: the disk is nearly full
          description: "{{ $labels.instance }} will refuse webhooks once less than 128 MiB is free."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDiskNearlyFull"
      - alert: RfmdEditUnusable
        expr: rfmd_edits_unusable > 0
        labels: { severity: warning, problem: edits_left_out }
        annotations:
          summary: an edit from the cockpit is not in force
          description: "{{ $labels.instance }} runs its rules without an edit that it cannot use."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdEditUnusable"
      - alert: RfmdRefitHeldBack
        expr: rfmd_fit_held_back == 1
        labels: { severity: warning }
        annotations:
          summary: a scheduled refit is held back
          description: "It would move more customers than fit.max_moved allows, so {{ $labels.instance }} keeps the earlier fit. See rfmd fit --list."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdRefitHeldBack"
      - alert: RfmdRecoversOften
        expr: >-
          increase(rfmd_recoveries_total[1h]) > 3 or changes(process_start_time_seconds{job="rfmd"}[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: rfmd keeps restarting
          description: "{{ $labels.instance }} recovered or was started {{ $value | humanize }} times in an hour. Nothing is lost; the log names the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdRecoversOften"
      - alert: RfmdDeliveryPaused
        expr: >-
          rfmd_deliver_paused{reason!="throttled"} == 1
        for: 10m
        labels: { severity: warning, problem: destination_paused }
        annotations:
          summary: a destination is paused
          description: "{{ $labels.destination }} is {{ $labels.reason }}. Its events are queued."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryPaused"
      - alert: RfmdDeliveryLate
        expr: >-
          rfmd_deliver_oldest_waiting_seconds > 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: a message has waited for over an hour
          description: "See rfmd deliver list {{ $labels.destination }} --all."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryLate"
      - alert: RfmdDeliveryNeedsReview
        expr: >-
          rfmd_deliver_messages{state=~"refused|in_doubt"} > 0
        labels: { severity: warning }
        annotations:
          summary: messages were refused or are in doubt
          description: "See rfmd deliver list {{ $labels.destination }}."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryNeedsReview"
      - alert: RfmdDeliveryOrphaned
        expr: >-
          rfmd_deliver_orphaned_messages > 0
        for: 5m
        labels: { severity: warning, problem: messages_orphaned }
        annotations:
          summary: messages wait for a destination that is not configured
          description: >-
            Messages waiting for {{ $labels.destination }}: {{ $value }}.
            {{ with printf "rfmd_deliver_orphaned_expiry_timestamp_seconds{destination='%s'}" $labels.destination | query -}}
            The first action expires at {{ . | first | value | humanizeTimestamp }}. {{ end -}}
            Restore the name, or run rfmd deliver move {{ $labels.destination }} NEW_NAME
            or rfmd deliver discard {{ $labels.destination }} --orphaned.
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryOrphaned"
      - alert: RfmdDeliveryLost
        expr: >-
          time() - rfmd_deliver_last_loss_timestamp_seconds < 86400
        labels: { severity: critical }
        annotations:
          summary: Kafka deleted events before they were delivered
          description: "{{ $labels.destination }} has missed events in the last day."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryLost"
      - alert: RfmdDeliveryQueueFull
        expr: >-
          rfmd_deliver_queue_fill_ratio >= 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: a destination's queue is full
          description: "New events for {{ $labels.destination }} stay in Kafka until its retention ends."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryQueueFull"
      - alert: RfmdDeliveryStalled
        expr: >-
          rfmd_deliver_stalled == 1 or up{job="rfmd-deliver"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: the sender is stalled or down
          description: "{{ $labels.instance }} cannot use Kafka or a queue, or does not respond."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryStalled"
      - alert: RfmdReceiverFailing
        expr: >-
          rfmd_receive_ready == 0 or up{job="rfmd-receive"} == 0
          or increase(rfmd_receive_requests_total{outcome="unavailable"}[4m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: webhooks cannot be stored
          description: "{{ $labels.instance }} cannot write to Kafka or its spool, or does not respond."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdReceiverFailing"
      - alert: RfmdSpoolWaiting
        expr: time() - rfmd_receive_spool_oldest_timestamp_seconds > 600 or rfmd_receive_spool_rejected_records > 0
        labels: { severity: warning }
        annotations:
          summary: webhooks do not reach Kafka
          description: "Records for {{ $labels.topic }} wait on the disk of {{ $labels.instance }}."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdSpoolWaiting"
      - alert: RfmdWebhooksRefused
        expr: >-
          sum by (route) (increase(rfmd_receive_requests_total{outcome!~"stored|ping|wrong_method"}[1h]))
          > sum by (route) (increase(rfmd_receive_requests_total{outcome="stored"}[1h])) + 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: most webhooks fail verification
          description: "The secret of {{ $labels.route }} may be wrong."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdWebhooksRefused"
      - alert: RfmdGroupProblem
        expr: >-
          max by (job, kind) (rfmd_group_problems{kind!="service_absent"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: the group of instances needs attention
          description: "The group has the problem {{ $labels.kind }}. `rfmd status` names the machines."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdGroupProblem"
      # This rule fires for every kind of problem, also for a future one, unless an alert above is already about it. Such an
      # alert has the label `problem`.
      - alert: RfmdProblem
        expr: >-
          rfmd_health_problems{kind!="shards_unserved"} > 0
          unless on (instance, kind) label_replace(ALERTS{problem!=""}, "kind", "$1", "problem", "(.+)")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: rfmd needs attention
          description: "{{ $labels.instance }} reports the problem {{ $labels.kind }}."
          runbook_url: "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdProblem"
