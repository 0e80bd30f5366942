// Runs the sender, `rfmd deliver`, between a test's output topics and mock receivers, and observes it from outside.
import Foundation
import Model
import TestSupport
import Threads
import Worker

final class DeliveryFixture {
    struct Status: Decodable {
        var name: String
        var state: String
        var counts: [String: Int]
        var lag: Int?

        subscript(count: String) -> Int { counts[count] ?? -1 }
    }

    let topics: DaemonFixture
    let receivers: MockReceivers
    let queues: TemporaryFolder
    /// The entries of the configuration's `destinations` list.
    var destinations: [String] = []
    /// The rest of the configuration.
    var baseYAML: String
    private let folder: TemporaryFolder
    private let port: Int
    private var sender: DaemonProcess?

    /// The time of event 0, in seconds since 1970. Later events follow at one-second intervals.
    static let firstSecond = 1_767_225_600

    /// Creates the output topics, so that the test can write events to them directly.
    convenience init(_ label: String, partitions: Int32 = 2, _ kinds: [String: String]) throws {
        let topics = try DaemonFixture(label, partitions: partitions)
        try topics.brokers.create(topics.eventTopics, partitions: partitions)
        try self.init(topics, kinds)
    }

    init(_ topics: DaemonFixture, _ kinds: [String: String]) throws {
        (self.topics, baseYAML) = (topics, topics.yaml())
        (receivers, queues, folder) = (try MockReceivers(kinds), try TemporaryFolder(), try TemporaryFolder())
        port = try reservePort()
    }

    var tierTopic: String { "\(topics.name).tier" }
    var yaml: String {
        baseYAML + "\ndeliver: { folder: \"\(queues.url.path)\", listen: \"127.0.0.1:\(port)\" }\ndestinations:\n"
            + destinations.map { "  - \($0)\n" }.joined()
    }

    func add(_ name: String, _ options: String = "") throws {
        destinations.append(try receivers.destination(name, options))
    }

    func start() throws -> DaemonProcess {
        let process = try DaemonProcess(yaml, subcommand: "deliver")
        sender = process
        return try process.awaitReady()
    }

    /// Runs a subcommand of `rfmd deliver`, which must succeed, and returns its output.
    @discardableResult
    func run(_ arguments: String...) throws -> String {
        let configuration = try folder.write(yaml, to: "rfmd.yaml")
        let run = try Command.run(try Repository.binary(), ["deliver"] + arguments + ["--config", configuration])
        guard run.status == 0 else { throw UnmetExpectation("rfmd deliver \(arguments): \(run.errorText)") }
        return run.outputText
    }

    func page(_ path: String) throws -> String { try WebResponse.fetch("http://127.0.0.1:\(port)\(path)").body }

    /// Waits until a destination's status satisfies `condition`. Throws if the counts ever fail to add up.
    @discardableResult
    func awaitStatus(_ name: String, seconds: Double = 90, _ condition: (Status) -> Bool) throws -> Status {
        struct Page: Decodable { var destinations: [Status] }
        var status = Status(name: name, state: "absent", counts: [:])
        try wait(
            for: "\(name) to reach the expected status", seconds: seconds, progress: status["read"] + status["done"],
            context: "\(status)\n\(sender?.log.suffix(3_000) ?? "")"
        ) {
            let all = try JSONDecoder().decode(Page.self, from: Data(page("/status").utf8)).destinations
            guard let found = all.first(where: { $0.name == name }) else { return false }
            status = found
            let states = [
                "skipped", "waiting", "sending", "done", "refused", "in_doubt", "discarded", "expired", "withdrawn",
            ]
            guard states.map({ found[$0] }).reduce(0, +) == found["read"] else {
                throw UnmetExpectation("the counts do not add up: \(found)")
            }
            if condition(found) { return true }
            usleep(200_000)
            return false
        }
        return status
    }

    /// Waits until a destination has read at least `count` records and has no messages waiting or in flight.
    @discardableResult
    func awaitSettled(_ name: String, read count: Int, seconds: Double = 90) throws -> Status {
        try awaitStatus(name, seconds: seconds) { $0["read"] >= count && $0["waiting"] + $0["sending"] == 0 }
    }

    // MARK: Events

    static func id(_ number: Int) -> String { "5f0c7d1e9ab34c628d10f2a7be4496d3-0-1-\(number)" }

    /// Returns a tier change in rfmd's format. `padding` is the number of filler bytes to add.
    static func change(_ number: Int, of customer: String, padding: Int = 0) -> NewRecord {
        let rule = "recency < 30" + String(repeating: " ", count: padding)
        return event(
            number, "rfm.tier.changed.v1", customer,
            #""from":"potential","to":"ordinary","from_rule":"\#(rule)","rule":{"ladder":"tier","rung":"ordinary","expression":null}"#
        )
    }

    static func warning(_ number: Int, of customer: String) -> NewRecord {
        event(number, "rfm.churn.warning.raised.v1", customer, #""warning":"overdue","severity":"high""#)
    }

    /// Returns a `due` or `withdrawn` action event. `age` and `expiresIn` are in ms.
    static func action(
        _ type: String, _ customer: String, arm: String = "coupon", age: Int64 = 0, expiresIn: Int64 = 3_600_000
    ) -> NewRecord {
        let now = TrustedClock.systemClocks().real
        let rest =
            type == "due"
            ? #""phase":"0a1b2c3d","with":{},"expires_at":"\#(CivilTime.text(now + expiresIn))""#
            : #""reason":"ordered""#
        return NewRecord(
            customer,
            """
            {"specversion":"1.0","id":"\(type)-\(customer)","source":"/rfmd/test","type":"rfm.action.\(type).v1",\
            "subject":"\(customer)","time":"\(CivilTime.text(now - age))","data":{"customer_id":"\(customer)",\
            "playbook":"call","arm":"\(arm)","trial":"\(customer)",\(rest)}}
            """)
    }

    private static func event(_ number: Int, _ type: String, _ customer: String, _ data: String) -> NewRecord {
        let time = CivilTime.text(Int64(firstSecond + number) * 1_000)
        return NewRecord(
            customer,
            """
            {"specversion":"1.0","id":"\(id(number))","source":"/rfmd/test/test","type":"\(type)","subject":"\(customer)",\
            "time":"\(time)","datacontenttype":"application/json","partitionkey":"\(customer)","data":{"customer_id":"\(customer)",\
            \(data),"values":{"recency":30,"spend":{"90d":"350.00"}},"cause":{"kind":"deadline","due":"\(time)"},\
            "decided_at":"\(time)"}}
            """)
    }
}

extension MockReceivers.Event {
    /// The number that the test passed to `DeliveryFixture.change`.
    var number: Int { second - DeliveryFixture.firstSecond }
}

/// Returns the first event that arrived after a later event for the same customer. The customer of an event is its
/// number modulo `customers`.
func firstOutOfOrder(_ numbers: [Int], customers: Int) -> Int? {
    var latest = [Int](repeating: -1, count: customers)
    return numbers.first { number in
        defer { latest[number % customers] = number }
        return number < latest[number % customers]
    }
}
