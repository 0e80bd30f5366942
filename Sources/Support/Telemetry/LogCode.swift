// The stable codes of all log messages. Describe a new one in scripts/docgen/subjects/log_codes.toml.

/// Identifies a log message independently of its wording. Alerts match on the raw values, so never change or reuse one.
package enum LogCode: String, Sendable, CaseIterable {
    // MARK: Start-up, reload and shutdown

    case starting
    case httpListening = "http_listening"
    case ready
    case stoppingBeforeStart = "stopping_before_start"
    case stopping
    case stopForced = "stop_forced"
    case stopped
    case stoppedUncommitted = "stopped_uncommitted"
    case workerFailed = "worker_failed"
    case fatalError = "fatal_error"
    case configReloaded = "config_reloaded"
    case configRejected = "config_rejected"
    case jobDone = "job_done"
    case jobFailed = "job_failed"
    case heartbeatFailed = "heartbeat_failed"
    case tokenNotRenewed = "token_not_renewed"
    case healthUnshared = "health_unshared"
    case rulesOutdated = "rules_outdated"
    case rulesRolledBack = "rules_rolled_back"

    // MARK: Configuration warnings

    case transactionTimeoutShort = "transaction_timeout_short"
    case transactionTimeoutLong = "transaction_timeout_long"
    case groupProtocolOverridden = "group_protocol_overridden"
    case statisticsIgnored = "statistics_ignored"
    case scramUnsupported = "scram_unsupported"
    case registryPasswordUnencrypted = "registry_password_unencrypted"
    case noRules = "no_rules"
    case rungUnreachable = "rung_unreachable"
    case snapshotFolderUnwritable = "snapshot_folder_unwritable"
    case configWarning = "config_warning"

    // MARK: Topics and memory

    case topicSingleReplica = "topic_single_replica"
    case topicMinInsyncReplicas = "topic_min_insync_replicas"
    case topicUncleanElection = "topic_unclean_election"
    case topicSettingsLimited = "topic_settings_limited"
    case partitionsIgnored = "partitions_ignored"
    case fewerShards = "fewer_shards"
    case topicTieredStorage = "topic_tiered_storage"
    case deadLetterTopicTooSmall = "dead_letter_topic_too_small"
    case stateBounded = "state_bounded"
    case stateUnbounded = "state_unbounded"
    case stateLimitExceedsMemory = "state_limit_exceeds_memory"
    case stateLimitReached = "state_limit_reached"

    // MARK: Brokers and the consumer group

    case librdkafka
    case brokersUnreachable = "brokers_unreachable"
    case brokersReachable = "brokers_reachable"
    case brokersReconnected = "brokers_reconnected"
    case transactionsUnavailable = "transactions_unavailable"
    case shardsAssigned = "shards_assigned"
    case shardsRevoked = "shards_revoked"
    case groupInputsDiffer = "group_inputs_differ"
    case groupWaiting = "group_waiting"

    // MARK: Recovery and snapshots

    case workerRestarting = "worker_restarting"
    case hangingTransaction = "hanging_transaction"
    case shardRecovered = "shard_recovered"
    case shardCaughtUp = "shard_caught_up"
    case profilesUnreadable = "profiles_unreadable"
    case restoreCaughtUp = "restore_caught_up"
    case shardRebuilt = "shard_rebuilt"
    case upgradeChecking = "upgrade_checking"
    case upgradeResultsDiffer = "upgrade_results_differ"
    case snapshotUnusable = "snapshot_unusable"
    case snapshotWriteFailed = "snapshot_write_failed"
    case snapshotWritten = "snapshot_written"
    case snapshotCopied = "snapshot_copied"
    case snapshotCopyFailed = "snapshot_copy_failed"
    case snapshotsSetAside = "snapshots_set_aside"
    case snapshotFolderFailed = "snapshot_folder_failed"
    case journalTrimFailed = "journal_trim_failed"
    case logSweepFailed = "log_sweep_failed"

    // MARK: Records, rules and time

    case rulesVersionActivated = "rules_version_activated"
    case windowIncomplete = "window_incomplete"
    case recordsRejected = "records_rejected"
    case recordKindsSkipped = "record_kinds_skipped"
    case inputNeedsIntake = "input_needs_intake"
    case deadLettersTruncated = "dead_letters_truncated"
    case clockJumped = "clock_jumped"
    case recordsAheadOfClock = "records_ahead_of_clock"
    case inputsUnavailable = "inputs_unavailable"
    case inputsAvailable = "inputs_available"

    // MARK: Fits and edits

    case fitInForce = "fit_in_force"
    case revisionRead = "revision_read"
    case editUnusable = "edit_unusable"
    case editOverridden = "edit_overridden"
    case editReturned = "edit_returned"
    case fitIgnored = "fit_ignored"
    case fitExtending = "fit_extending"
    case fitMissing = "fit_missing"
    case fitHeldBack = "fit_held_back"

    // MARK: The intake (the stage that maps and repartitions records)

    case intakeStarted = "intake_started"
    case intakeInputTakenOver = "intake_input_taken_over"
    case intakeNoEvents = "intake_no_events"
    case changesUnannounced = "changes_unannounced"
    case intakeBlocked = "intake_blocked"
    case actionsPaused = "actions_paused"
    case sourceStopped = "source_stopped"
    case sourceResumed = "source_resumed"
    case linkStopped = "link_stopped"
    case mergesStalled = "merges_stalled"
    case mergeOverflowed = "merge_overflowed"
    case intakeRecordsLost = "intake_records_lost"

    // MARK: The cockpit (the web UI and query API)

    case cockpitStarting = "cockpit_starting"
    case cockpitListening = "cockpit_listening"
    case cockpitAction = "cockpit_action"
    case cockpitLocalOnly = "cockpit_local_only"
    case cockpitNoUsers = "cockpit_no_users"
    case cockpitAddressRefused = "cockpit_address_refused"
    case cockpitListenFailed = "cockpit_listen_failed"
    case cockpitFatalError = "cockpit_fatal_error"
    case cockpitReloadUnsupported = "cockpit_reload_unsupported"
    case cockpitFolderUnwritable = "cockpit_folder_unwritable"
    case cockpitErasureStalled = "cockpit_erasure_stalled"
    case historyStalled = "history_stalled"
    case historyDamaged = "history_damaged"
    case followUpMarksRewritten = "follow_up_marks_rewritten"
    case campaignsStalled = "campaigns_stalled"
    case campaignsMissing = "campaigns_missing"
    case senderActive = "sender_active"
    case senderStandby = "sender_standby"
    case failoverWaiting = "failover_waiting"
    case queueTakenOver = "queue_taken_over"
    case filesLost = "files_lost"
    case campaignEventsLost = "campaign_events_lost"
    case alertsEvaluated = "alerts_evaluated"
    case alertsStalled = "alerts_stalled"
    case campaignChanged = "campaign_changed"
    case segmentChanged = "segment_changed"
    case customersExported = "customers_exported"
    case tokenChanged = "token_changed"
    case revocationUnrecorded = "revocation_unrecorded"
    case rulesEdited = "rules_edited"
    case editUnconfirmed = "edit_unconfirmed"
    case exportAborted = "export_aborted"
    case followerStarted = "follower_started"
    case followerShardUnavailable = "follower_shard_unavailable"
    case followerReplayMismatch = "follower_replay_mismatch"
    case followerSnapshotUnusable = "follower_snapshot_unusable"
    case followerBrokersUnreachable = "follower_brokers_unreachable"
    case followerBrokersReconnected = "follower_brokers_reconnected"

    // MARK: The receiver (`rfmd receive`)

    case webhookRefused = "webhook_refused"
    case receiverUnavailable = "receiver_unavailable"
    case spoolWaiting = "spool_waiting"
    case webhookSetAside = "webhook_set_aside"

    // MARK: Pulls

    case pullFailed = "pull_failed"
    case pullCompleted = "pull_completed"
    case pullOrderSkipped = "pull_order_skipped"

    // MARK: The sender (`rfmd deliver`)

    case senderStarting = "sender_starting"
    case senderFatalError = "sender_fatal_error"
    case noDestinations = "no_destinations"
    case destinationStarted = "destination_started"
    case destinationRemoved = "destination_removed"
    case senderSocketFailed = "sender_socket_failed"
    case destinationUnknown = "destination_unknown"
    case messagesOrphaned = "messages_orphaned"
    case messagesMoved = "messages_moved"
    case destinationBeginsTopic = "destination_begins_topic"
    case destinationPaused = "destination_paused"
    case destinationResumed = "destination_resumed"
    case destinationStalled = "destination_stalled"
    case tableLoading = "table_loading"
    case tableRowSkipped = "table_row_skipped"
    case deliveryRefused = "delivery_refused"
    case deliverySetAside = "delivery_set_aside"
    case contactsUnavailable = "contacts_unavailable"
    case deliveryInDoubt = "delivery_in_doubt"
    case deliveryEventsLost = "delivery_events_lost"
    case deliveryTopicReplaced = "delivery_topic_replaced"
    case deliveryRecordSkipped = "delivery_record_skipped"

    // MARK: Uploads

    case uploadConfirmed = "upload_confirmed"
    case uploadEnded = "upload_ended"
    case uploadNotRecorded = "upload_not_recorded"
    case importUndone = "import_undone"
    case undoFailed = "undo_failed"
    case undoLostRecords = "undo_lost_records"
}
