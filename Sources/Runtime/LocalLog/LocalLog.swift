// The embedded log: rfmd's topics in one SQLite file, behind the same ports as Kafka (docs/development/formats/log.md).
//
// There is no server. Every process opens the file, and writers take turns. A transaction is collected in memory and
// stored in one SQLite transaction, so readers never meet an open or an aborted one, and offsets have no markers.
import Disk
import Glibc
import Model
import Threads
import Worker

package struct LocalLog: Brokers {
    private var dataFolder: DataFolder
    package var group: String
    package let instance: String

    /// Touches nothing. Until `create` has run in some process, the clients fail with `.retriable`.
    package init(folder: String, group: String, instance: String, restoreCommand: String? = nil) {
        (dataFolder, self.group, self.instance) = (DataFolder(folder), group, instance)
        if let restoreCommand { dataFolder.restoreCommand = restoreCommand }
    }

    package var folder: String { dataFolder.path }
    package var address: String { folder }
    package var terms: TransportTerms { .embeddedLog }
    package var transactionTimeoutMilliseconds: Int64 { 0 }
    package var heartbeatMilliseconds: Int64 { 0 }

    package func expect(maxRecordBytes: Int, maxBatchBytes: Int) {}

    // MARK: The folder

    /// The path of the log's main file. SQLite keeps two more files whose names begin with it.
    package var path: String { dataFolder.logPath }

    /// False until `create` has run, and for a user who cannot see the file.
    package var exists: Bool { access(path, F_OK) == 0 }

    /// Why the log cannot store new input, if it cannot.
    package var problem: String? {
        do { return try open().problem } catch { return error.text }
    }

    /// The log refuses new input while its disk has less than this much free space.
    package static let reserveBytes = DataFolder.reserveBytes

    package static func isDiskFull(at folder: String) -> Bool { DataFolder(folder).lackOfSpace != nil }

    /// Creates the folder and an empty log, unless they exist.
    package func create() throws(TransportFailure) { try LogFile.create(in: dataFolder) }

    /// Moves every commit into the main file. SQLite does that by itself only when the last connection is closed.
    package func checkpoint() throws(TransportFailure) { _ = try open().emptyWriteAheadLog() }

    /// Creates the log if necessary, and makes this process its only daemon until the lock is released. That daemon is
    /// the only member of any group.
    package func claim() throws(TransportFailure) -> FileLock {
        try create()
        return try dataFolder.lock(DataFolder.daemonLock)
    }

    /// Like `claim`, for the one `rfmd serve` of this folder. It outlasts the daemon that the process runs.
    package func claimForServing() throws(TextFailure) -> FileLock {
        do throws(TransportFailure) {
            try dataFolder.create()
            _ = try dataFolder.lock(DataFolder.daemonLock)
            return try dataFolder.lock(DataFolder.serveLock)
        } catch { throw TextFailure(text: error.text) }
    }

    package func groupHasMembers() -> Bool { FileLock.isHeld("\(folder)/\(DataFolder.daemonLock)") }

    /// Whether `rfmd serve` is running. If its daemon is not, that may start again at any moment.
    package var isServed: Bool { FileLock.isHeld("\(folder)/\(DataFolder.serveLock)") }

    /// Whether rfmd has run on this folder, and is certainly not running now. False for a user who cannot see the locks.
    package var isStopped: Bool {
        access("\(folder)/\(DataFolder.daemonLock)", R_OK) == 0 && !groupHasMembers() && !isServed
    }

    /// Creates the topics that are missing, and gives the others these settings in place of their own. A topic keeps
    /// its partition count.
    package func declare(_ topics: [TopicSpecification]) throws(TransportFailure) {
        try LocalAdmin(self).create(topics, replacingSettings: true)
    }

    /// Returns the settings of every topic.
    package func settings() throws(TransportFailure) -> [String: [String: String]] {
        var all: [String: [String: String]] = [:]
        for topic in try topics().keys { all[topic] = try LocalAdmin(self).configuration(of: topic) }
        return all
    }

    // MARK: Clients

    func open() throws(TransportFailure) -> LogFile { try LogFile.open(in: dataFolder) }

    package func admin(onNoBroker: ((String) -> Void)?) -> any TopicAdmin { LocalAdmin(self) }

    package func reader(_ role: String?, endsAtLastStableOffset: Bool) throws(TransportFailure) -> any TopicReader {
        LocalReader(try open(), group: group)
    }

    package func consumer(
        name: String, joining subscription: Subscription?, prefetch: PrefetchLimits, intake: (any IntakeWatch)?,
        clock: TrustedClock
    ) throws(TransportFailure) -> any RecordSource {
        LocalSource(
            try open(), group: group, joining: subscription, prefetch, intake: intake as? LocalIntakeWatch, clock)
    }

    package func producer(name: String) throws(TransportFailure) -> any PlainSink { LocalPlainSink(try open()) }

    package func alertProducer() throws(TransportFailure) -> any PlainSink {
        LocalPlainSink(try open(), usesReserve: true)
    }

    package func confirmingProducer(timeout: Int64) -> any ConfirmingSink { LocalConfirmingSink(self) }

    package func transactionalProducer(name: String, messageBytes: Int) throws(TransportFailure) -> any TransactionSink
    {
        LocalTransactionSink(try open(), name: "\(group)/\(name)")
    }

    package func watchIntake(_ topics: OutputTopics, isDormant: Bool) -> any IntakeWatch { LocalIntakeWatch(topics) }

    package func partitionCounter(of topics: [String]) -> @Sendable () throws(TransportFailure) -> [String: Int32] {
        { () throws(TransportFailure) in try self.topics().filter { topics.contains($0.key) } }
    }
}

/// The topic settings that the log honours. All but the last two have Kafka's names and meanings.
package enum TopicSetting {
    static let cleanupPolicy = "cleanup.policy"
    static let retention = "retention.ms"
    static let timestampType = "message.timestamp.type"
    static let maxMessageBytes = "max.message.bytes"
    static let maxCompactionLag = "max.compaction.lag.ms"
    static let tombstoneRetention = "delete.retention.ms"
    /// Names a consumer group. Retention spares the records that this group has not committed yet.
    package static let awaitedGroup = "retention.awaited.group"
    /// Marks a topic that erasure spares, even once the configuration no longer names it.
    package static let holdsNoIDs = "holds.no.ids"

    /// They are stored with each new topic, so that a later release cannot change them for existing ones.
    static let defaults = [
        cleanupPolicy: "delete", retention: String(14 * CivilTime.millisecondsPerDay), "retention.bytes": "-1",
        timestampType: "CreateTime",
        maxMessageBytes: "1048588", maxCompactionLag: String(Int64.max),
        tombstoneRetention: String(CivilTime.millisecondsPerDay),
    ]
}
