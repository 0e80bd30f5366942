# Alerts of Prometheus for what wants a person. Each names its row in docs/operating.md; the job is called rfmd.
groups:
  - name: rfmd
    rules:
      - alert: RfmdDown
        expr: >-
          up{job="rfmd"} == 0 or absent(up{job="rfmd"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: rfmd does not answer
          description: "Nobody answers at {{ $labels.instance }}/metrics. While no process of the group runs, nobody is told of anything."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdDown"
      - alert: RfmdNotReady
        expr: rfmd_ready == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: rfmd runs, and no records flow
          description: "{{ $labels.instance }} has not been ready for ten minutes. `rfmd status` and /readyz?verbose name the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdNotReady"
      - alert: RfmdBrokersAway
        expr: rfmd_brokers_reachable == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: rfmd reaches no broker
          description: "{{ $labels.instance }} has reached no broker for five minutes. It goes on by itself once one answers."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdBrokersAway"
      - alert: RfmdLagGrows
        expr: rfmd_lag_seconds > 300 and deriv(rfmd_lag_records[10m]) >= 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: rfmd falls behind
          description: "The oldest record that waits for shard {{ $labels.shard }} is {{ $value | humanizeDuration }} old, and there are not fewer of them."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdLagGrows"
      - alert: RfmdIntakeLagGrows
        expr: rfmd_intake_lag_seconds > 300 and deriv(rfmd_intake_lag_records[10m]) >= 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: the intake falls behind
          description: "The oldest record that waits in a source is {{ $value | humanizeDuration }} old, and there are not fewer of them. No deadline fires before it is read."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdIntakeLagGrows"
      - alert: RfmdIntakeWaits
        expr: rfmd_intake_waits == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: the intake is blocked by a record that it cannot read yet
          description: "All timers are paused too. The log of {{ $labels.instance }} names the record and the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdIntakeWaits"
      - alert: RfmdRecordsRejected
        expr: >-
          sum by (instance, reason) (increase(rfmd_records_rejected_total[15m])) > 0 or sum by (instance, reason) (increase(rfmd_intake_records_rejected_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: rfmd rejects records
          description: "About {{ $value | humanize }} records in 15 minutes could not be used: {{ $labels.reason }}. They are in the dead-letter topic."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdRecordsRejected"
      - alert: RfmdSnapshotsOld
        expr: >-
          rfmd_snapshot_unsaved_seconds > on (instance, job) group_left () 3 * rfmd_snapshot_interval_seconds + 600
        labels: { severity: warning }
        annotations:
          summary: snapshots are old
          description: "For {{ $value | humanizeDuration }} no snapshot of shard {{ $labels.shard }} was written: a recovery takes longer, and fails once its inputs have deleted what came since."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdSnapshotsOld"
      - alert: RfmdMemoryNearLimit
        expr: process_resident_memory_bytes / on (instance, job) rfmd_memory_limit_bytes > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: rfmd needs nearly all of its memory
          description: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that it may have. Beyond it the kernel ends it."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdMemoryNearLimit"
      - alert: RfmdStateNearLimit
        expr: rfmd_state_bytes / on (instance, job) group_left () rfmd_state_limit_bytes > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: a shard is close to its size limit
          description: "Shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of limits.bytes_per_shard. At the limit new customers are rejected."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdStateNearLimit"
      - alert: RfmdCockpitDefect
        expr: increase(rfmd_cockpit_defects_total[1d]) > 0
        labels: { severity: critical }
        annotations:
          summary: the cockpit found a bug in rfmd
          description: "{{ $labels.instance }} replayed a committed batch with all of its records, and the digest did not match the daemon's."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdCockpitDefect"
      - alert: RfmdCockpitBehind
        expr: max by (instance) (rfmd_cockpit_behind_seconds) > 300 or max by (instance) (rfmd_cockpit_shards_away) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: the cockpit is behind the daemon
          description: "For a quarter of an hour answers of {{ $labels.instance }} have been old, or have lacked some customers."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdCockpitBehind"
      - alert: RfmdConfigurationRefused
        expr: rfmd_config_last_reload_successful == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: rfmd rejected a new configuration
          description: "{{ $labels.instance }} keeps using the previous configuration. Its next start reads the file again, and may fail."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdConfigurationRefused"
      - alert: RfmdRecoversOften
        expr: >-
          increase(rfmd_recoveries_total[1h]) > 3 or changes(process_start_time_seconds{job="rfmd"}[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: rfmd keeps restarting
          description: "{{ $labels.instance }} recovered or was started {{ $value | humanize }} times in an hour. Nothing is lost; the log names the reason."
          runbook_url: "file:///usr/share/doc/rfmd/operating.md#RfmdRecoversOften"
