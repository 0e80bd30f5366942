// A deadline that is stored must come from the guarded clock, `TrustedClock(settings)`. Otherwise a leap of the system
// time leaves a date that lasts after the time has been corrected. This lists all other uses of the time, with the
// reason why each is harmless.
import TestSupport
import Testing

@Suite struct ClockUseTests {
    /// The names of the files, by reason. A name stands once for each line that reads the unguarded time.
    private static let uses = [
        "it only waits, or measures a duration": """
        CommittedShards+Brokers DeliverCommand DeliveryService FeedPorts+Brokers FeedPorts+Brokers FirstPull FirstPull
        FitWatcher+Brokers IdentityCheck ImportArrival InitialLoad SenderSocket TrialFeed UpgradeCheck
        UpgradeCheck+Brokers BackupSaving GroupLink RuleNumbering Failover Failover Failover SenderElection
        """,
        "it only shows, logs or checks something, and stores nothing": """
        AggregateScan Alerts BacklogCheck BacktestCommand BackupWatch BackupWatch CampaignOptions CampaignsCommand
        Cockpit+Lists CockpitOptions CustomerQueryRunner DaemonMetrics DaemonMetrics DaemonRefusal DaemonStatus
        DeliverCommand+Orphans DeliverCommand+Status ErasureSearch FirstFit FollowUpEntries FollowedShard FollowedShards
        FormatTrial FormatTrial SampleTable HistoryQueries HistoryQueries ImportedFiles IntakeTopic ListDelivery Logger NightlyJobs
        PlaybookOutlook ProcessMetrics QueueFolder ReceiverProcess ReceiverStatus ReceiverStatus Reconstructor
        RecordReport RestoreSource ResumeCommand ServeCommand ShardCopies ShopMonitor SourcesFeed
        SourcesReport+Monitoring UndoJob VersionsWatch GroupLink GroupLink
        """,
        "it works without a shop, or is the default for one that passes its guarded clock": """
        Cockpit DemoReceiver DemoShop ErasureWatch ExploredFiles ExploredFiles MergedRecords ReceiverStatus
        ReplayCommand ReplayCommand Replayer RunningDestination
        """,
        "it stamps a record or a signature, or compares with such a stamp": """
        ConnectionTest
        BackupSaving DeliverCommand DeliverCommand HistoryFeed ImportSender IntakeAssignment IntakeAssignment
        IntakeIdentity LogFile LogSchema OrphanFeed PullWriter PullWriter ReceiverProcess SenderSocket ShardRecovery
        SnapshotCopying SnapshotKeeper SourcePoller SourcePoller SpoolForwarder TableFeed TopicCopier WooCommerceAPI
        """,
        "it looks for a leap itself, or discards a date that a leap has left": """
        BackupFolder BackupFolder BackupSaving BackupSaving+Rotation KnownTime+Note ResumeCommand SnapshotFolders
        """,
        "a token expires by the system's time, as it does for librdkafka and the brokers": """
        Client KafkaSignIn TokenCommand TokenIssuer TokenKeeper
        """,
        "its command refuses to run during a held leap": """
        LiveRestorePorts LiveRestorePorts RecountSaving ServiceFileRestore StateDeletion
        """,
    ]

    @Test func everyUseOfTheUnguardedTimeIsListed() throws {
        let spellings = ["TrustedClock()", "systemClocks", "CLOCK_REALTIME", "time(nil)", "unconfirmedNow"]
        var excess: [Substring: Int] = [:]
        for path in try Repository.files("Sources", suffixes: [".swift"])
        where !path.hasPrefix("Sources/Tools/") && !path.hasPrefix("Sources/Support/Threads/") {
            let text = try Repository.text(path)
            guard spellings.contains(where: text.containsBytes), let name = path.split(separator: "/").last else {
                continue
            }
            let count = text.split(separator: "\n").count { spellings.contains(where: String($0).containsBytes) }
            excess[name.dropLast(".swift".count), default: 0] += count
        }
        #expect(excess.count > 50)
        for name in Self.uses.values.flatMap({ $0.split(whereSeparator: \.isWhitespace) }) {
            excess[name, default: 0] -= 1
        }
        #expect(excess.filter { $0.value > 0 } == [:], "use TrustedClock(settings), or list the reason above")
        #expect(excess.filter { $0.value < 0 } == [:], "remove these from the list")
    }
}
