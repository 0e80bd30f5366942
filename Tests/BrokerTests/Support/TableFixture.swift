// Runs a `postgres` destination on a database of its own, and writes the records that the daemon would.
import Codec
import Foundation
import TestSupport
import Worker

final class TableFixture {
    let topics: DaemonFixture
    let database: TestPostgres
    private let port: Int
    private var sender: DaemonProcess?
    var user = "admin"
    /// Replaces the database's own URL.
    var url: String?
    var keys = ""
    var extraYAML = ""

    var topic: String { "\(topics.name).profiles" }
    var yaml: String {
        topics.yaml { $0.extraYAML = extraYAML }
            .replacing("outputs: { topics: {", with: "outputs: { profiles: true, topics: { profiles: \(topic),") + """
                deliver: { folder: "\(topics.folder.url.path)/deliver", listen: "127.0.0.1:\(port)" }
                cockpit: { folder: "\(topics.folder.url.path)/cockpit", socket: "\(topics.folder.url.path)/socket" }
                destinations: [{ name: bi, kind: postgres, url: "\(url ?? database.url(user))"\(keys) }]

                """
    }

    init(on transport: Transport = .current) throws {
        topics = try DaemonFixture("table", on: transport)
        (database, port) = (try TestPostgres(), try reservePort())
    }

    func start() throws -> DaemonProcess {
        let process = try DaemonProcess(yaml, subcommand: "deliver")
        sender = process
        return try process.awaitReady()
    }

    func rfmd(_ arguments: String...) throws -> String {
        let run = try Command.run(
            try Repository.binary(), arguments + ["-c", try topics.folder.write(yaml, to: "rfmd.yaml")])
        return run.outputText + run.errorText
    }

    func send(_ records: NewRecord..., to partition: Int32 = 0) throws {
        try topics.producer().send(records, to: topic, partition: partition)
    }

    /// Creates the topics as the daemon would, and reports the profiles as filled.
    func createTopics(_ configuration: [(String, String)] = []) throws {
        try topics.brokers.create([topic], partitions: 2, configuration: configuration)
        try topics.brokers.create([topics.outputs.versions], partitions: 1)
        try mark(0, "done")
        try mark(1, "done", " empty")
    }

    func mark(_ shard: Int, _ step: String, _ suffix: String = "") throws {
        try announce((Array("profiles:\(topics.group):\(shard)".utf8), Array("\(step) \(topic) 1\(suffix)".utf8)))
    }

    func announce(_ record: ([UInt8], [UInt8])) throws {
        try topics.producer().send(
            [NewRecord(key: record.0, value: record.1, headers: [])], to: topics.outputs.versions, partition: 0)
    }

    func awaitRows(_ expected: String, of sql: String = "SELECT customer_id, tier FROM rfm_profiles ORDER BY 1") throws
    {
        var rows = ""
        try wait(for: expected, context: "\(rows)\n\(sender?.log ?? "")") {
            do { rows = try database.run(sql) } catch { rows = "\(error)" }
            return rows == expected
        }
    }

    func awaitPage(_ path: String, _ text: String) throws {
        var page = ""
        try wait(for: text, context: "\(page)\n\(sender?.log ?? "")") {
            page = try WebResponse.fetch("http://127.0.0.1:\(port)\(path)").body
            return page.contains(text)
        }
    }
}

/// Returns a tombstone if `tier` is nil.
func profileRecord(_ id: String, _ tier: String?, genesis: UInt8 = 1, more: String = "") -> NewRecord {
    NewRecord(
        key: Array(id.utf8), value: tier.map { Array(#"{"tier":"\#($0)"\#(more)}"#.utf8) },
        headers: [RecordHeader(name: ProfileEncoder.genesisHeader, value: [genesis])])
}
