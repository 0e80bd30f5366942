// Lets commands read which customer ids are merged or erased, and send merge and erase requests to the daemon's intake.
// The intake is the stage that maps source records and repartitions them by customer.
import Codec
import Glibc
import Intake
import KafkaTransport
import Model
import Worker

final class IdentityTopics {
    let outputs: OutputTopics
    /// The partition count of every visible topic.
    let partitions: [String: Int32]
    /// The reader uses the intake's consumer group id, because that group's committed offsets show which requests have
    /// been read.
    private let reader: PartitionReader
    private let client: ClientOptions

    /// How long to wait for the daemon, in ms.
    static let timeoutMilliseconds: Int64 = 30_000
    /// The header that matches a rejected request to its dead letter.
    private static let tokenHeader = "rfmd-request"

    init(_ configuration: Configuration) throws(CommandFailure) {
        let client = ClientOptions(configuration, instance: "identity")
        var intake = client
        intake.group = Service.intakeGroup(client.group)
        (self.client, outputs) = (client, configuration.outputs)
        do throws(TransportFailure) {
            let admin = try KafkaAdmin(client)
            defer { admin.close() }
            partitions = try admin.topics()
            reader = try PartitionReader(intake, name: client.instance)
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
    }

    func close() { reader.close() }

    private var requests: TopicPartition { TopicPartition(topic: outputs.requests, partition: 0) }

    private func convertingFailure<Result>(_ body: () throws(TransportFailure) -> Result) throws(CommandFailure)
        -> Result
    {
        do { return try body() } catch { throw LiveTopics.failure(error, client.bootstrap) }
    }

    // MARK: Reading

    func erased() throws(CommandFailure) -> ErasedList {
        if partitions[outputs.erased] == nil { return ErasedList() }
        return try convertingFailure { () throws(TransportFailure) -> ErasedList in
            var topic = ErasedTopic(outputs.erased)
            try topic.refresh(reader)
            return topic.list
        }
    }

    func aliases() throws(CommandFailure) -> AliasTable { AliasTable(try aliasList()) }

    /// Returns true if any dead letter with this reason is still waiting to be replayed.
    func hasDeadLetter(_ reason: RejectionReason) throws(CommandFailure) -> Bool {
        if partitions[outputs.deadLetters] == nil { return false }
        return try convertingFailure { () throws(TransportFailure) -> Bool in
            let queue = try DeadLetterQueue(client, outputs, topics: partitions) { printError("\($0)\n") }
            defer { queue.close() }
            var isFound = false
            try queue.forEachDeadLetter { (deadLetter) throws(TransportFailure) in
                isFound = deadLetter.reason == reason.name && !deadLetter.isReplayed
                return !isFound
            }
            return isFound
        }
    }

    func aliasList() throws(CommandFailure) -> [AliasTable.Alias] {
        if partitions[outputs.intake] == nil { return [] }
        return try convertingFailure { () throws(TransportFailure) -> [AliasTable.Alias] in
            try IntakeStateSearch.aliases(in: outputs.intake, reader)
        }
    }

    /// Returns the offset of the first request that the intake has not read.
    func firstUnreadRequest() throws(CommandFailure) -> Int64 {
        try convertingFailure { () throws(TransportFailure) -> Int64 in try reader.committed([requests])[requests] ?? 0
        }
    }

    /// Calls `body` with each committed record in a topic and the record's partition.
    func forEachRecord(of topic: String, from starts: [Int64] = [], _ body: (RawRecord, Int32) -> Void)
        throws(CommandFailure)
    {
        do throws(TransportFailure) {
            func reportWait(_ reason: String) { printError("\(reason)\n") }
            for index in 0..<(partitions[topic] ?? 0) {
                let partition = TopicPartition(topic: topic, partition: index)
                let start = Int(index) < starts.count ? starts[Int(index)] : 0
                let end = try reader.range(of: partition).end
                try reader.read(partition, from: start, end: end, onWait: reportWait) { body($0, index) }
            }
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
    }

    private func endOffsets(of topic: String) throws(CommandFailure) -> [Int64] {
        try convertingFailure { () throws(TransportFailure) -> [Int64] in
            var ends: [Int64] = []
            for index in 0..<(partitions[topic] ?? 0) {
                ends.append(try reader.range(of: TopicPartition(topic: topic, partition: index)).end)
            }
            return ends
        }
    }

    // MARK: Sending

    /// Sends a native event about `id` with additional JSON `members`, and returns once the intake has accepted it.
    func request(_ type: String, about id: String, members: String) throws(CommandFailure) {
        guard partitions[outputs.requests] != nil else {
            throw CommandFailure(
                message:
                    "there is no topic '\(outputs.requests)': restart the daemon with this configuration to create it"
            )
        }
        let token = "rfmd-\(type)-\(String(UInt64.random(in: 0 ... .max), radix: 16))"
        let event = ByteBuffer()
        event.append(text: "{\"type\":\"\(type)\",\"event_id\":\"\(token)\",\"customer_id\":\(id.asJSON),\(members)}")
        let deadLetterEnds = try endOffsets(of: outputs.deadLetters)
        try convertingFailure { () throws(TransportFailure) -> Void in
            let producer = try PlainProducer(client, name: client.instance)
            defer { producer.close() }
            try producer.send(
                to: requests, key: Array(id.utf8), value: event.bytes, header: (IdentityTopics.tokenHeader, token),
                timestamp: nil)
            try producer.flush()
        }
        try awaitIntake(until: try endOffsets(of: outputs.requests).first ?? 0)
        var rejected: StoredDeadLetter?
        try forEachRecord(of: outputs.deadLetters, from: deadLetterEnds) { raw, partition in
            let record = CopiedRecord(raw, headers: reader.headers(of: raw))
            guard record.header(IdentityTopics.tokenHeader) == token else { return }
            rejected = StoredDeadLetter(
                record, at: DeadLetterID(partition: partition, offset: raw.offset), isReplayed: false)
        }
        guard let rejected else { return }
        throw CommandFailure(
            message: "the daemon rejected the request (\(rejected.reason)): \(rejected.message)\n"
                + "Fix the cause, and then run 'rfmd dlq replay \(rejected.id)'.")
    }

    private func awaitIntake(until end: Int64) throws(CommandFailure) {
        let queued =
            "The request stays queued in '\(outputs.requests)', and will be carried out when the daemon reads it."
        // If this user lacks the ACL to describe the group, the check is skipped and the wait below times out instead.
        if (try? GroupActivity.hasMembers(client)) == false {
            throw CommandFailure(message: "the daemon is not running. \(queued)")
        }
        let deadline = TrustedClock.monotonic() + IdentityTopics.timeoutMilliseconds
        while try firstUnreadRequest() < end {
            if TrustedClock.monotonic() > deadline {
                throw CommandFailure(message: "the daemon is not running, or is behind (see 'rfmd status'). \(queued)")
            }
            usleep(200_000)
        }
    }
}

extension String {
    /// This text as a JSON string, with its quotes.
    var asJSON: String { ByteBuffer.text { $0.appendJSON(self) } }
}
