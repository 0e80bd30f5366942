// The simulated Kafka cluster: topics, transactions and consumer groups, to the extent that rfmd can observe them.
import Model
import Worker

/// The brokers. They handle each request atomically, and `NetworkLink` simulates the latency.
final class SimulatedCluster {
    let schedule: Schedule
    let dice: SeededRandom
    let arena = Arena()
    let group: SimulatedGroup
    /// The intake's consumer group, which has a single partition to assign.
    let intakeGroup: SimulatedGroup
    var groups: [SimulatedGroup] { [group, intakeGroup] }
    private(set) var logs: [TopicPartition: PartitionLog] = [:]
    private var transactions: [String: TransactionState] = [:]
    private var producers = 0

    /// True while no client can reach a broker.
    var isAway = false
    /// The largest message that the dead-letter topic accepts, in bytes. A batch that contains a larger one is rejected
    /// as a whole.
    var messageBytes = 1 << 20
    var letters = ""
    var transactionMilliseconds: Int64 = 4_000
    /// The maximum delay before a transaction marker is written, in ms.
    var markerMilliseconds: Int64 = 20
    /// If true, aborts complete without writing any markers.
    var skipsMarkers = false

    init(_ schedule: Schedule, dice: SeededRandom) {
        self.schedule = schedule
        self.dice = dice
        group = SimulatedGroup("group", schedule, dice: dice)
        intakeGroup = SimulatedGroup("intake group", schedule, dice: dice)
    }

    func create(_ topic: String, partitions: Int32) {
        for index in 0..<partitions { create(TopicPartition(topic: topic, partition: index)) }
    }

    func create(_ partition: TopicPartition) { logs[partition] = PartitionLog(partition) }

    func log(_ partition: TopicPartition) -> PartitionLog {
        guard let log = logs[partition] else { preconditionFailure("there is no partition \(partition)") }
        return log
    }

    /// Returns a new producer id. Ids start at 1.
    func newProducer() -> Int {
        producers += 1
        return producers
    }

    // MARK: Transaction coordinator

    enum Answer<Value> {
        case done(Value)
        /// The producer was fenced by a newer one with the same transactional id, or by a transaction timeout.
        case fenced
        /// The previous transaction is still completing.
        case concurrent
        /// The member's generation is stale, or the member is no longer in the group.
        case refused(String)
        case tooLarge
    }

    private func transaction(_ id: String) -> TransactionState {
        if let known = transactions[id] { return known }
        let new = TransactionState(id, producer: newProducer())
        transactions[id] = new
        return new
    }

    /// Handles InitProducerId, which fences older producers with this id and aborts their open transaction.
    func initialize(_ id: String) -> Answer<Int> {
        let state = transaction(id)
        switch state.status {
        case .empty:
            state.epoch += 1
            return .done(state.epoch)
        case .ongoing:
            state.epoch += 1
            end(state, .aborted)
            return .concurrent
        case .ending: return .concurrent
        }
    }

    private func open(_ id: String, _ epoch: Int) -> Answer<TransactionState> {
        let state = transaction(id)
        if state.epoch != epoch { return .fenced }
        switch state.status {
        case .ending: return .concurrent
        case .ongoing: return .done(state)
        case .empty:
            state.status = .ongoing
            state.number += 1
            let number = state.number
            schedule.after(transactionMilliseconds + dice.int64(0...500)) { [unowned self] in
                // On timeout, the broker aborts the transaction and fences its producer.
                guard state.number == number, state.status == .ongoing else { return }
                schedule.trace.note(schedule.now, "broker: the transaction of \(id) timed out")
                state.epoch += 1
                end(state, .aborted)
            }
            return .done(state)
        }
    }

    /// Appends messages to one partition, and responds with their offsets.
    func produce(_ id: String, _ epoch: Int, _ partition: TopicPartition, _ messages: [LogEntry]) -> Answer<[Int64]> {
        switch open(id, epoch) {
        case .done(let state):
            if letters == partition.topic && messages.contains(where: { $0.value?.count ?? 0 > messageBytes }) {
                return .tooLarge
            }
            let log = log(partition)
            if !state.logs.contains(where: { $0 === log }) { state.logs.append(log) }
            return .done(messages.map { log.append($0, producer: state.producer) })
        case .fenced: return .fenced
        case .concurrent: return .concurrent
        case .refused(let text): return .refused(text)
        case .tooLarge: return .tooLarge
        }
    }

    /// Handles TxnOffsetCommit.
    func send(_ id: String, _ epoch: Int, _ positions: [(TopicPartition, Int64)], _ membership: SimulatedMembership)
        -> Answer<Void>
    {
        switch open(id, epoch) {
        case .done(let state):
            if let problem = membership.group.problem(of: membership) { return .refused(problem) }
            state.holder = membership.group
            membership.group.hold(positions, producer: state.producer)
            return .done(())
        case .fenced: return .fenced
        case .concurrent: return .concurrent
        case .refused(let text): return .refused(text)
        case .tooLarge: return .tooLarge
        }
    }

    /// Handles EndTxn. From this point on, the outcome of the transaction is final.
    func end(_ id: String, _ epoch: Int, _ fate: LogEntry.Fate) -> Answer<Void> {
        let state = transaction(id)
        if state.epoch != epoch { return .fenced }
        switch state.status {
        case .ending: return .concurrent
        case .empty: return .done(())
        case .ongoing:
            end(state, fate)
            return .done(())
        }
    }

    /// Writes the transaction's markers one at a time, in random order.
    private func end(_ state: TransactionState, _ fate: LogEntry.Fate) {
        state.status = .ending
        let (logs, holder) = (state.logs, state.holder)
        (state.logs, state.holder) = ([], nil)
        if skipsMarkers && fate == .aborted {
            schedule.after(dice.delay(markerMilliseconds)) { [unowned self] in
                state.status = .empty
                schedule.trace.note(schedule.now, "broker: the transaction of \(state.id) is left hanging")
            }
            return
        }
        var left = logs.count + 1
        let done = { [unowned self] in
            left -= 1
            if left == 0 {
                state.status = .empty
                schedule.trace.note(schedule.now, "broker: \(state.id) \(fate)")
            }
        }
        for log in logs {
            schedule.after(dice.delay(markerMilliseconds)) { [unowned self] in
                log.mark(state.producer, fate, at: schedule.now)
                done()
            }
        }
        schedule.after(dice.delay(markerMilliseconds)) {
            holder?.end(state.producer, fate)
            done()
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
    var number = 0
    var logs: [PartitionLog] = []
    /// The group in which the transaction has pending offsets.
    var holder: SimulatedGroup?

    init(_ id: String, producer: Int) {
        self.id = id
        self.producer = producer
    }
}
