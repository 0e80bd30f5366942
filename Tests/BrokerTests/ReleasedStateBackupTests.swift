// Tests `rfmd backup` and `rfmd restore` on the topics and snapshots that release 0.3.0 left behind when it was killed.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct ReleasedStateBackup {
        private struct Partition: Decodable {
            struct Record: Decodable {
                var offset: Int64
                var timestamp: Int64
                var key: Data?
                var value: Data?
            }

            var topic: String
            var index: Int32
            var end: Int64
            var records: [Record]
        }

        private let left = Repository.root.appending(path: "Tests/SnapshotStoreTests/Left/release-0.3.0")

        /// Recreates the topics. Where the state refers to their offsets, a commit marker fills each gap.
        private func load(into cluster: TestCluster) throws {
            let all = try JSONDecoder().decode(
                [Partition].self, from: Data(contentsOf: left.appending(path: "records.json")))
            let producer = try TestProducer(cluster.bootstrap, transactionalID: "released-fixture")
            // With erasure, most topics must expire their records, so only the inputs keep their old timestamps.
            let day = "86400000"
            func isInput(_ topic: String) -> Bool { ["shop", "events"].contains(where: topic.hasSuffix) }
            for (topic, partitions) in Dictionary(grouping: all, by: \.topic) {
                let policy = ["versions", "intake", "erased"].contains(where: topic.hasSuffix) ? "compact" : "delete"
                try cluster.create(
                    [topic], partitions: Int32(partitions.count),
                    configuration: [
                        ("cleanup.policy", policy),
                        ("retention.ms", isInput(topic) || topic.hasSuffix("journal") ? "-1" : day),
                        ("segment.ms", day), ("max.compaction.lag.ms", day),
                    ])
            }
            try producer.begin()
            for partition in all {
                for (record, next) in zip(
                    partition.records, partition.records.dropFirst().map(\.offset) + [partition.end])
                {
                    let copy = NewRecord(
                        key: record.key.map(Array.init), value: record.value.map(Array.init),
                        timestamp: isInput(partition.topic) ? record.timestamp : nil)
                    try producer.send(copy, to: partition.topic, partition: partition.index)
                    if next > record.offset + 1 && (isInput(partition.topic) || partition.topic.hasSuffix("relay")) {
                        try producer.commit()
                        try producer.begin()
                    }
                }
            }
            try producer.commit()
        }

        @Test func aKilledReleaseIsBackedUpAndRestored() throws {
            let (cluster, folder) = (try Kafka.shared.get(), try TemporaryFolder())
            defer { cluster.discardTopics(withPrefix: "released.") }
            try load(into: cluster)
            try FileManager.default.copyItem(at: left.appending(path: "snapshots"), to: folder.url("snapshots"))
            var yaml = try String(contentsOf: left.appending(path: "rfmd.yaml"), encoding: .utf8)
                .replacing("BOOTSTRAP", with: cluster.bootstrap).replacing("FOLDER", with: folder.url.path)
            func rfmd(_ arguments: String...) throws -> Command {
                try Command.run(try Repository.binary(), arguments + ["-c", try folder.write(yaml, to: "rfmd.yaml")])
            }
            #expect(try rfmd("backup", folder.write("notes", to: "notes")).errorText.contains("is not a backup"))
            #expect(try rfmd("backup").errorText.contains("backup.folder"))
            #expect(try rfmd("backup", "--scheduled").status == 0)
            let (piped, file) = (try rfmd("backup", "-"), folder.url("backup"))
            try #require(piped.status == 0, "\(piped.errorText)")
            try piped.output.write(to: file)

            try FileManager.default.removeItem(at: folder.url("snapshots"))
            yaml.replace("partitions: 2", with: "partitions: 3")
            let restored = try rfmd("restore", file.path, "--yes")
            try #require(restored.status == 0, "\(restored.errorText)")
            #expect(try rfmd("backup", file.path).errorText.contains("has not caught up"))

            // One of these ids was merged after the last snapshot, and the other was erased.
            let orders = ["forgotten", "annie"].map {
                NewRecord(
                    $0,
                    #"{"type":"purchase","customer_id":"\#($0)","order_id":"\#($0)","amount":"1.00","occurred_at":"2025-08-08T10:00:00Z"}"#
                )
            }
            try TestProducer(cluster.bootstrap).send(orders, to: "released.shop")
            let daemon = try DaemonProcess(yaml).awaitReady()
            try wait(for: "a backup of the restored state", context: daemon.log) {
                try rfmd("backup", file.path).status == 0
            }
            try daemon.stop()
            let totals = try rfmd("query", "--state", file.path, "--json").outputText
                .matches(of: /"customer_id":"(.*?)".*"spend_total":"(.*?)"/).map { "\($0.1) \($0.2)" }
            #expect(totals.sorted() == ["ann 31.00", "ben 10.00", "cleo 10.00"])
            #expect(try FileManager.default.attributesOfItem(atPath: file.path)[.posixPermissions] as? Int == 0o600)

            // Without a journal, a recount still saves the snapshots that it is about to delete.
            try cluster.delete("released.journal")
            yaml = yaml.replacing("earliest", with: "first-start") + "backup: { folder: \(folder.url.path)/saved }\n"
            #expect(try rfmd("recount").errorText.contains("the backup is incomplete"))
            let recount = try rfmd("recount", "--accept-loss")
            let saved = try #require(recount.outputText.firstMatch(of: /saved: (.*partial.*)/), "\(recount.errorText)")
            #expect(try rfmd("backup", "--verify", String(saved.1)).outputText.contains(/customers +3\n/))
            #expect(try rfmd("restore", String(saved.1), "--yes").errorText.contains("--accept-loss"))
        }
    }
}
