// A random workload with merges and erasures, and what the oracle, an independent Python implementation, expects of it.
import Engine
import Foundation
import Intake
import Model
import TestSupport
import Testing
import Worker

func jsonObject(_ text: String) throws -> [String: Any] {
    try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
}

struct OracleMerges {
    let seed: UInt64
    private let folder: TemporaryFolder
    /// They must be sent to one partition, which keeps them in order.
    private(set) var records: [NewRecord] = []
    /// The lines of the configuration that the workload needs.
    private(set) var settings: [String] = []

    init(seed: UInt64, hasVisitors: Bool = false) throws {
        (self.seed, folder) = (seed, try TemporaryFolder())
        // The script checks the state file from `rfmd replay` against the oracle, and fails if they differ.
        let script = try Command.run(
            "python3",
            [
                Repository.root.appendingPathComponent("Tests/Oracle/compare_identity.py").path,
                "--binary", try Repository.binary(), "--seed", "\(seed)", "--for-daemon", "2000",
                "--keep", folder.url.path,
            ] + (hasVisitors ? ["--visitors"] : []))
        try #require(script.status == 0, "\(script.errorText)")
        records = try zip(lines("events.ndjson"), lines("timestamps.txt")).map {
            NewRecord(key: nil, value: Array($0.utf8), timestamp: Int64($1))
        }
        let given = try jsonObject(lines("rfmd.yaml").joined())
        let keys = ["money", "attributes", "dimensions", "actions", "ladders", "identity", "erasure"]
        settings = try (keys + (hasVisitors ? ["visitors"] : [])).map { key in
            let json = try JSONSerialization.data(withJSONObject: given[key] ?? [String]())
            return "\(key): \(String(decoding: json, as: UTF8.self))"
        }
    }

    func lines(_ name: String) throws -> [String] {
        try String(contentsOf: folder.url(name), encoding: .utf8).split(separator: "\n").map(String.init)
    }

    /// Checks the stopped daemons' events against a replay of their journal, and the state after that replay, the
    /// merges and the erasures against the oracle.
    func check(_ fixture: DaemonFixture, _ collector: JournalCollector) throws {
        var auditor = Auditor(fixture, inputs: [fixture.outputs.events])
        auditor.ignoresDeadLettersOf = fixture.inputs
        let audit = try auditor.run(collector)
        #expect(audit.engines.values.allSatisfy { $0.suspendedCount == 0 })
        let expected = try lines("state.ndjson").map { line in
            let state = try jsonObject(line)
            let rungs = ["tier", "lifecycle", "reach"].map { state[$0] as? String ?? "" }
            let spend = Int((state["spend_total"] as? String ?? "").filter { $0 != "." }) ?? -1
            return "\(state["customer_id"] as? String ?? "") \(rungs) \(state["orders_total"] as? Int ?? -1) \(spend)"
        }
        #expect(expected.count > 50)
        #expect(Set(audit.states).symmetricDifference(expected).sorted() == [], "seed \(seed)")
        #expect(audit.states.count == expected.count)
        let departures = try fixture.read(fixture.outputs.identity).map { record in
            let event = try jsonObject(record.valueText)
            let data = try #require(event["data"] as? [String: Any])
            return [event["type"], data["customer_id"], data["into"]].map { $0 as? String ?? "-" }
                .joined(separator: " ")
        }
        #expect(departures.count > 100)
        let differences = Array(try departures.sorted().difference(from: lines("departures.txt").sorted()))
        #expect(differences.isEmpty, "seed \(seed): \(differences)")
    }
}

extension Audit {
    /// The rungs (segments), order count and spend of every customer.
    var states: [String] {
        engines.values.flatMap { engine -> [String] in
            let reader = CustomerReader(engine)
            return (0..<reader.customerCount).map { ordinal in
                reader.withCustomer(ordinal) {
                    "\(String(decoding: $0.id, as: UTF8.self)) \($0.rungs) \($0.ordersTotal) \($0.spendTotal)"
                }
            }
        }
    }
}

extension DaemonFixture {
    func awaitOpenMerges(_ count: Int, _ daemon: DaemonProcess) throws {
        try awaitDrained(daemon, group: "\(group)-intake", inputs: inputs)
        let reader = try brokers.reader()
        defer { reader.close() }
        try wait(for: "\(count) open merges", context: String(daemon.log.suffix(4_000))) {
            try AliasTable(IntakeStateSearch.aliases(in: outputs.intake, reader)).openMerges.count == count
        }
    }

    /// Waits until the intake and the shards have read everything, and no merge is open.
    func awaitSettled(_ daemon: DaemonProcess) throws {
        try awaitOpenMerges(0, daemon)
        try awaitDrained(daemon, inputs: [outputs.events])
    }
}
