// The contract of each port, written as clauses that Kafka, the embedded log and the simulator must all satisfy. A port
// is a protocol through which a worker reaches the outside world, such as its topics or the disk.
import Worker

/// An error thrown when a clause is violated.
package struct ContractViolation: Error, CustomStringConvertible {
    package var description: String

    package init(_ description: String) { self.description = description }
}

/// What a clause may need that the embedded log does not have.
package enum ContractFeature: Sendable {
    /// Records reach their partitions before their transaction ends.
    case openTransactions
    /// Members of a group come and go, and take partitions from each other.
    case severalMembers
}

/// One guarantee of a port, together with the code that tests it.
package struct Clause<Harness>: Sendable, CustomStringConvertible {
    package var guarantee: String
    package var description: String { guarantee }
    package var needs: ContractFeature?
    package var run: @Sendable (Harness) throws -> Void

    init(_ guarantee: String, needs: ContractFeature? = nil, _ run: @escaping @Sendable (Harness) throws -> Void) {
        self.guarantee = guarantee
        self.needs = needs
        self.run = run
    }
}

/// The clauses that need only a worker's ports, which the simulator has too.
package let workerContract = sourceContract + readerContract + sinkContract + intakeContract

/// The clauses that need all of `Brokers`.
package let clusterContract = adminContract + producerContract

/// A record that a clause produces.
package struct ContractRecord: Equatable, Sendable {
    package var key: [UInt8]?
    package var value: [UInt8]?
    /// The Kafka timestamp in ms. If nil, the broker or the client sets it.
    package var timestamp: Int64?
    package var headers: [RecordHeader] = []

    package init(key: [UInt8]?, value: [UInt8]?, timestamp: Int64? = nil, headers: [RecordHeader] = []) {
        self.key = key
        self.value = value
        self.timestamp = timestamp
        self.headers = headers
    }

    init(_ value: String) { self.init(key: Array("k".utf8), value: Array(value.utf8)) }
}

/// The outcome of an upstream producer's transaction.
package enum ContractOutcome: Sendable { case committed, aborted }

/// A test environment that gives one clause empty topics.
package protocol BrokerHarness: AnyObject {
    /// The name of the input topic, which has two partitions.
    var input: String { get }
    /// The name of the output topic, which has two partitions.
    var output: String { get }
    /// The name of a two-partition topic that rejects 2,000-byte messages as too large.
    var sizeLimited: String { get }
    /// The current time in ms, on the record sources' clock.
    var clock: Int64 { get }
    /// Whether the marker that ends a transaction takes an offset in each of its partitions, as do aborted records.
    var hasTransactionMarkers: Bool { get }

    /// Creates a consumer that joins the clause's group and subscribes to `input`.
    func source(_ instance: String) throws -> any RecordSource
    func sink(_ instance: String) throws -> any TransactionSink
    func reader() throws -> any LogReader
    /// Produces records without a transaction, and returns once they are acknowledged.
    func send(_ records: [ContractRecord], to partition: TopicPartition) throws
    /// Produces records in a transaction, and returns once a broker has them, if there is one. The transaction stays
    /// open until the returned closure is called.
    func sendInOpenTransaction(_ records: [ContractRecord], to partition: TopicPartition) throws -> (ContractOutcome)
        throws -> Void
    func deleteRecords(before offset: Int64, of partition: TopicPartition) throws
    /// Creates the intake's topics for events and for its state, and returns their names.
    func createIntakeTopics() throws -> OutputTopics
    /// Creates a consumer without a group that watches the intake's progress from now on.
    func follower(watching topics: OutputTopics) throws -> any RecordSource
    /// Sleeps briefly.
    func pause()
}

extension BrokerHarness {
    var first: TopicPartition { TopicPartition(topic: input, partition: 0) }
    var second: TopicPartition { TopicPartition(topic: input, partition: 1) }

    /// The number of offsets that a transaction's marker takes in a partition.
    var marker: Int64 { hasTransactionMarkers ? 1 : 0 }

    /// The number of offsets that an aborted transaction of one record takes.
    var abortedOffsets: Int64 { hasTransactionMarkers ? 2 : 0 }

    /// Polls until `condition` is true, for at most 30 seconds.
    func waitFor(_ what: String, _ condition: () throws -> Bool) throws {
        let timeout = HarnessTimeout(self)
        while !(try condition()) {
            if timeout.hasExpired { throw ContractViolation("timed out waiting for \(what)") }
            pause()
        }
    }
}

/// A 30-second timeout on the harness's clock.
struct HarnessTimeout {
    private let harness: any BrokerHarness
    private let end: Int64

    init(_ harness: any BrokerHarness) {
        self.harness = harness
        end = harness.clock + 30_000
    }

    var hasExpired: Bool { harness.clock > end }
}

func require(_ condition: Bool, _ message: @autoclosure () throws -> String) throws {
    if !condition { throw ContractViolation(try message()) }
}

/// Runs `body`, which must throw a failure that satisfies `isExpected`.
func mustFail(_ what: String, _ isExpected: (TransportFailure) -> Bool, _ body: () throws -> Void) throws {
    do { try body() } catch let failure as TransportFailure {
        if isExpected(failure) { return }
        throw ContractViolation("\(what): failed with an unexpected error: \(failure)")
    }
    throw ContractViolation("\(what): succeeded, but should have failed")
}
