// Checks who counts as a member of a group, and which of its conditions are problems.
import Model
import Testing
import Worker

@testable import Reporting

@Suite struct GroupHealthTests {
    /// A group whose services write their reports as `GroupLink` does, and read them back.
    private final class Group {
        var log = HealthLog(topic: "health", group: "shop")
        var required: Set<ServiceName> = [.daemon]
        private var running: [InstanceReport] = []
        private var records: [CopiedRecord] = []

        func start(
            _ name: String, _ service: ServiceName = .daemon, shards: [Int32] = [],
            rules: (own: Int, newest: Int) = (1, 1),
            topics: [String] = ["orders"], problems: [HealthProblem] = []
        ) throws {
            let file = InstanceReport.File(rules: "set \(rules.own)", inputs: "d\(topics.count)", topics: topics)
            var report = InstanceReport(service, instance: name, release: "0.8.0", file: file)
            report.status.problems = problems
            if service == .daemon {
                report.status.daemon.groupShards = 2
                (report.status.daemon.rulesNumber, report.status.daemon.newestRulesNumber) = rules
                for shard in shards { report.status.daemon.shards[shard] = .init() }
            }
            kill(name, service)
            running.append(report)
            try write(report)
        }

        @discardableResult func kill(_ name: String, _ service: ServiceName = .daemon) -> InstanceReport? {
            running.firstIndex { $0.instance == name && $0.service == service }.map { running.remove(at: $0) }
        }

        func stop(_ name: String, _ service: ServiceName = .daemon) throws {
            var report = try #require(kill(name, service))
            report.state = .stopped
            try write(report)
        }

        func run(seconds: Int64) throws {
            log.time.advance(by: seconds * 1_000, as: running.contains { $0.service == .daemon } ? .daemon : .sender)
            for report in running { try write(report) }
        }

        var health: GroupHealth { GroupHealth(log.reports, at: log.time, required: required, viewer: "a") }
        var problems: [String] { health.problems.map { "\($0.kind.rawValue): \($0.text)" } }
        var daemons: [String] { health.daemons.map(\.instance) }

        /// What a command sees that reads the topic this many ms after the last report.
        func health(after milliseconds: Int64) throws -> GroupHealth {
            var log = HealthLog(topic: "health", group: "shop")
            try log.read(Reader(records))
            log.addPause(until: milliseconds)
            return GroupHealth(log.reports, at: log.time, required: required, viewer: "laptop")
        }

        private func write(_ report: InstanceReport) throws {
            records.append(log.record(of: report, now: 0))
            try log.read(Reader(records))
        }
    }

    private final class Reader: LogReader {
        private let records: [CopiedRecord]

        init(_ records: [CopiedRecord]) { self.records = records }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, Int64(records.count)) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func close() {}

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            for record in records[Int(from)..<Int(end)] {
                try record.withBytes { key, value in
                    Result { () throws(TransportFailure) in
                        try body(RawRecord(offset: record.offset, timestamp: nil, key: key, value: value, message: nil))
                    }
                }.get()
            }
        }
    }

    private let group = Group()
    private let epoch = "1970-01-01T00:00:00Z"

    @Test func aRequiredServiceIsMissedHoweverItHasGone() throws {
        group.required = [.daemon, .sender]
        try group.start("a", shards: [0, 1])
        #expect(group.problems == ["service_absent: no sender is running"])
        try group.start("b", .sender)
        #expect(group.problems == [])
        try group.stop("b", .sender)
        #expect(group.problems == ["service_absent: no sender is running: the sender on b stopped at \(epoch)"])
        try group.run(seconds: 7 * 86_400)
        #expect(group.problems == ["service_absent: no sender is running"])
    }

    @Test func aServiceThatIsNotRequiredMayGo() throws {
        try group.start("a", shards: [0, 1])
        try group.start("a", .cockpit)
        group.kill("a", .cockpit)
        try group.run(seconds: 60)
        #expect(group.problems == [])
    }

    @Test func aCleanStopIsAProblemOnlyUntilAnotherServesItsShards() throws {
        try group.start("a", shards: [0])
        try group.start("b", shards: [1])
        try group.stop("b")
        #expect(group.problems == [])
        try group.run(seconds: 15)
        #expect(
            group.problems == [
                "service_silent: the daemon on b stopped at \(epoch), and no other instance reports 1 shard"
            ])
        try group.start("a", shards: [0, 1])
        #expect(group.problems == [] && group.daemons == ["a", "b"])
    }

    @Test func aDeadDaemonIsAProblemUntilANewNameReplacesIt() throws {
        for name in ["a", "b", "c"] { try group.start(name, shards: [0, 1]) }
        try group.run(seconds: 5)
        for name in ["b", "c"] { group.kill(name) }
        try group.run(seconds: 29)
        #expect(group.problems == [])
        try group.run(seconds: 1)
        #expect(
            group.problems == ["b", "c"].map { "service_silent: the daemon on \($0) has not reported since \(epoch)" })
        try group.start("d")
        #expect(group.daemons == ["a", "c", "d"])
        // A restart under a known name replaces nobody.
        try group.stop("d")
        try group.start("d")
        #expect(group.daemons == ["a", "c", "d"])
    }

    @Test func anInstanceIsForgottenAfterADayInWhichDaemonsHaveRun() throws {
        try group.start("a", .sender)
        for name in ["a", "b"] { try group.start(name) }
        for name in ["a", "b"] { try group.stop(name) }
        try group.run(seconds: 3 * 86_400)
        try group.start("a", shards: [0, 1])
        try group.run(seconds: 86_399)
        #expect(group.daemons == ["a", "b"])
        try group.run(seconds: 1)
        #expect(group.daemons == ["a"])
    }

    @Test func rulesThatDifferForTenMinutesNameTheMachines() throws {
        try group.start("a", shards: [0])
        try group.start("c", shards: [1])
        try group.run(seconds: 3_600)
        for name in ["a", "b"] { try group.start(name, shards: [0], rules: (2, 2)) }
        try group.start("c", shards: [1], rules: (1, 2))
        try group.run(seconds: 599)
        #expect(group.problems == [])
        // A restart does not begin the ten minutes again.
        try group.start("c", shards: [1], rules: (1, 2))
        try group.run(seconds: 1)
        #expect(
            group.problems == [
                "rules_differ: the rules have differed for ten minutes: rules 1 on c; rules 2 on a, b; the newest are 2"
            ])
    }

    @Test func inputsThatDifferForTenMinutesNameTheirTopics() throws {
        try group.start("a", shards: [0])
        try group.start("b", shards: [1], topics: ["clicks", "orders"])
        try group.run(seconds: 600)
        #expect(
            group.problems == [
                "inputs_differ: the inputs have differed for ten minutes: d1 (orders) on a; d2 (clicks, orders) on b"
            ])
    }

    @Test func aNewTopicDoesNotShowAtOnceThatThereIsNobodyElse() throws {
        try group.log.read(Reader([]))
        try group.start("a")
        try group.run(seconds: 599)
        #expect(!group.log.knowsAllMembers)
        try group.run(seconds: 1)
        #expect(group.log.knowsAllMembers)
    }

    @Test func aCommandNoticesThatTheWholeGroupHasDied() throws {
        try group.start("a", shards: [0, 1])
        #expect(try group.health(after: 5_000).problems == [])
        #expect(try group.health(after: 60_000).problems.map(\.kind) == [.serviceAbsent])
    }

    @Test func aProblemOfOtherMachinesIsListedOnceWithTheirNames() throws {
        let (full, shared) = (
            HealthProblem(.memoryNearlyFull, "memory is low", remedy: "add some"),
            HealthProblem(.lagHigh, "records wait", remedy: "look")
        )
        try group.start("a", shards: [0], problems: [HealthProblem(.backupFailed, "since mended", remedy: "")])
        for name in ["b", "c"] { try group.start(name, shards: [1], problems: [full, shared]) }
        var own = ServiceStatus(problems: [shared])
        own.group = group.health
        let received = try #require(ServiceStatus(decoding: String(decoding: own.encoded, as: UTF8.self)))
        #expect(received == own)
        let health = ShopHealth(daemon: .success(received), group: received.group)
        #expect(health.problems.map(\.text) == ["records wait", "on b, c: memory is low"])
    }
}
