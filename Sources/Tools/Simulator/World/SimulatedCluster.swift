// The simulated Kafka cluster: topics, transactions and consumer groups, to the extent that rfmd can observe them.
import Model
import Worker

/// The brokers. They handle each request atomically, and `NetworkLink` simulates the latency.
final class SimulatedCluster {
    let scheduler: Scheduler
    let random: SeededRandom
    let arena = Arena()
    let group: SimulatedGroup
    /// The consumer group of the intake, the stage that maps and repartitions source topics. The group has a single
    /// partition to assign.
    let intakeGroup: SimulatedGroup
    var groups: [SimulatedGroup] { [group, intakeGroup] }
    private(set) var logs: [TopicPartition: PartitionLog] = [:]
    /// The partition count of each existing topic. A deleted topic has empty logs, which await its recreation.
    var topics: [String: Int32] = [:]
    private(set) var deletedLogs: [PartitionLog] = []
    /// Changes when the shop moves to another cluster.
    var number = 0
    private var transactions: [String: TransactionState] = [:]
    private var lastProducerID = 0

    /// True while no client can reach a broker.
    var isDown = false
    /// The largest message that the dead-letter topic accepts, in bytes. A batch that contains a larger one is rejected
    /// as a whole.
    var messageBytes = 1 << 20
    var deadLetterTopic = ""
    var transactionMilliseconds: Int64 = 4_000
    /// The maximum delay before a transaction marker is written, in ms.
    var markerMilliseconds: Int64 = 20
    /// If true, aborts complete without writing any markers.
    var skipsMarkers = false

    init(_ scheduler: Scheduler, random: SeededRandom) {
        self.scheduler = scheduler
        self.random = random
        group = SimulatedGroup("group", scheduler, random: random)
        intakeGroup = SimulatedGroup("intake group", scheduler, random: random)
    }

    func create(_ topic: String, partitions: Int32) {
        for index in 0..<partitions { create(TopicPartition(topic: topic, partition: index)) }
    }

    func create(_ partition: TopicPartition) {
        logs[partition] = PartitionLog(partition, scheduler)
        topics[partition.topic] = partition.partition + 1
    }

    func delete(_ topic: String) {
        for old in logs(of: topic) {
            deletedLogs.append(old)
            create(old.partition)
            log(old.partition).onStableOffsetAdvanced = old.onStableOffsetAdvanced
        }
        topics[topic] = nil
    }

    /// Returns a cluster that keeps today's topics when this one deletes them.
    func copy() -> SimulatedCluster {
        let copy = SimulatedCluster(scheduler, random: random)
        (copy.logs, copy.topics, copy.number) = (logs, topics, number)
        return copy
    }

    func logs(of topic: String) -> [PartitionLog] {
        logs.values.filter { $0.partition.topic == topic }.sorted { $0.partition.partition < $1.partition.partition }
    }

    func logsEver(of topics: [String]) -> [PartitionLog] {
        deletedLogs.filter { topics.contains($0.partition.topic) } + topics.flatMap(logs)
    }

    func everCommitted(in topic: String) -> [LogEntry] {
        logsEver(of: [topic]).flatMap { $0.everCommitted().map(\.entry) }
    }

    func committed(in topic: String) -> [(offset: Int64, entry: LogEntry)] {
        logs(of: topic).flatMap { $0.committed() }
    }

    func log(_ partition: TopicPartition) -> PartitionLog {
        guard let log = logs[partition] else { preconditionFailure("there is no partition \(partition)") }
        return log
    }

    /// Returns a new producer id. Ids start at 1.
    func newProducer() -> Int {
        lastProducerID += 1
        return lastProducerID
    }

    // MARK: Transaction coordinator

    enum Response<Value> {
        case success(Value)
        /// The producer was fenced by a newer one with the same transactional id, or by a transaction timeout.
        case fenced
        /// The previous transaction is still completing.
        case concurrent
        /// The member's generation is stale, or the member is no longer in the group.
        case rejected(String)
        case tooLarge
    }

    private func transaction(_ id: String) -> TransactionState {
        if let existing = transactions[id] { return existing }
        let new = TransactionState(id, producer: newProducer())
        transactions[id] = new
        return new
    }

    /// Acts as `kafka-transactions.sh abort`.
    func abortHangingTransactions() {
        let producers = transactions.values.filter { $0.status == .empty }.map(\.producer).sorted()
        for log in deletedLogs + topics.keys.sorted().flatMap(logs) {
            for producer in producers { log.writeMarker(producer, .aborted, at: scheduler.now) }
        }
    }

    /// Handles InitProducerId, which fences older producers with this id and aborts their open transaction.
    func initProducer(_ id: String) -> Response<Int> {
        let state = transaction(id)
        switch state.status {
        case .empty:
            state.epoch += 1
            return .success(state.epoch)
        case .ongoing:
            state.epoch += 1
            endTransaction(state, .aborted)
            return .concurrent
        case .ending: return .concurrent
        }
    }

    private func beginTransactionIfNeeded(_ id: String, _ epoch: Int) -> Response<TransactionState> {
        let state = transaction(id)
        if state.epoch != epoch { return .fenced }
        switch state.status {
        case .ending: return .concurrent
        case .ongoing: return .success(state)
        case .empty:
            state.status = .ongoing
            state.sequence += 1
            let sequence = state.sequence
            scheduler.after(transactionMilliseconds + random.int64(0...500)) { [unowned self] in
                // On timeout, the broker aborts the transaction and fences its producer.
                guard state.sequence == sequence, state.status == .ongoing else { return }
                scheduler.trace.record(scheduler.now, "broker: the transaction of \(id) timed out")
                state.epoch += 1
                endTransaction(state, .aborted)
            }
            return .success(state)
        }
    }

    /// Appends messages to one partition, and responds with their offsets.
    func produce(_ id: String, _ epoch: Int, _ partition: TopicPartition, _ messages: [LogEntry]) -> Response<[Int64]> {
        switch beginTransactionIfNeeded(id, epoch) {
        case .success(let state):
            if deadLetterTopic == partition.topic && messages.contains(where: { $0.value?.count ?? 0 > messageBytes }) {
                return .tooLarge
            }
            let log = log(partition)
            if !state.logs.contains(where: { $0 === log }) { state.logs.append(log) }
            return .success(messages.map { log.append($0, producer: state.producer) })
        case .fenced: return .fenced
        case .concurrent: return .concurrent
        case .rejected(let text): return .rejected(text)
        case .tooLarge: return .tooLarge
        }
    }

    /// Handles TxnOffsetCommit.
    func commitOffsets(
        _ id: String, _ epoch: Int, _ offsets: [(TopicPartition, Int64)], _ membership: SimulatedMembership
    )
        -> Response<Void>
    {
        switch beginTransactionIfNeeded(id, epoch) {
        case .success(let state):
            if let problem = membership.group.offsetCommitError(of: membership) { return .rejected(problem) }
            state.offsetsGroup = membership.group
            membership.group.addPendingOffsets(offsets, producer: state.producer)
            return .success(())
        case .fenced: return .fenced
        case .concurrent: return .concurrent
        case .rejected(let text): return .rejected(text)
        case .tooLarge: return .tooLarge
        }
    }

    /// Handles EndTxn. From this point on, the outcome of the transaction is final.
    func endTransaction(_ id: String, _ epoch: Int, _ outcome: LogEntry.TransactionOutcome) -> Response<Void> {
        let state = transaction(id)
        if state.epoch != epoch { return .fenced }
        switch state.status {
        case .ending: return .concurrent
        case .empty: return .success(())
        case .ongoing:
            endTransaction(state, outcome)
            return .success(())
        }
    }

    /// Writes the transaction's markers one at a time, in random order.
    private func endTransaction(_ state: TransactionState, _ outcome: LogEntry.TransactionOutcome) {
        state.status = .ending
        let (logs, offsetsGroup) = (state.logs, state.offsetsGroup)
        (state.logs, state.offsetsGroup) = ([], nil)
        if skipsMarkers && outcome == .aborted {
            scheduler.after(random.delay(markerMilliseconds)) { [unowned self] in
                state.status = .empty
                scheduler.trace.record(scheduler.now, "broker: the transaction of \(state.id) is left hanging")
            }
            return
        }
        var remaining = logs.count + 1
        let markerWritten = { [unowned self] in
            remaining -= 1
            if remaining == 0 {
                state.status = .empty
                scheduler.trace.record(scheduler.now, "broker: \(state.id) \(outcome)")
            }
        }
        for log in logs {
            scheduler.after(random.delay(markerMilliseconds)) { [unowned self] in
                log.writeMarker(state.producer, outcome, at: scheduler.now)
                markerWritten()
            }
        }
        scheduler.after(random.delay(markerMilliseconds)) {
            offsetsGroup?.endTransaction(state.producer, outcome)
            markerWritten()
        }
    }
}

/// The coordinator's state for one transactional id.
private final class TransactionState {
    enum Status { case empty, ongoing, ending }

    let id: String
    let producer: Int
    var epoch = 0
    var status = Status.empty
    /// The number of transactions that have been started.
    var sequence = 0
    var logs: [PartitionLog] = []
    /// The group in which the transaction has pending offsets.
    var offsetsGroup: SimulatedGroup?

    init(_ id: String, producer: Int) {
        self.id = id
        self.producer = producer
    }
}
