// Describes, creates and deletes the topics of the embedded log. Deleting only hides records, and the sweeper frees them.
import SQLite
import Worker

/// It opens the file for each request, because like a Kafka client it may be created before the log exists.
final class LocalAdmin: TopicAdmin {
    private let log: LocalLog

    init(_ log: LocalLog) { self.log = log }

    func clusterID() throws(TransportFailure) -> String {
        try log.open().read { try $0.rows("SELECT cluster_id FROM meta") { $0.text(0) }.joined() }
    }

    func topics() throws(TransportFailure) -> [String: Int32] { try log.open().catalog().partitionCounts }

    func minReplicaCounts() -> [String: Int32] { [:] }

    func configuration(of topic: String) throws(TransportFailure) -> [String: String] {
        let settings = try log.open().read { try $0.settings(of: topic) }
        if settings.isEmpty { throw .missing("the topic '\(topic)' does not exist") }
        return settings
    }

    func brokerConfiguration() -> [String: String]? { nil }

    func brokerCount() -> Int? { nil }

    func tryCreate(_ topics: [TopicSpecification], validateOnly: Bool) throws(TransportFailure) -> [String: String] {
        if !validateOnly { try create(topics, replacingSettings: false) }
        return [:]
    }

    func create(_ topics: [TopicSpecification], replacingSettings: Bool) throws(TransportFailure) {
        try log.open().write { database in
            for topic in topics {
                let stored = try database.settings(of: topic.name)
                let wanted = TopicSetting.defaults.merging(topic.configuration) { $1 }
                if stored.isEmpty { try Self.addPartitions(to: topic.name, upTo: topic.partitions, in: database) }
                guard stored.isEmpty || replacingSettings && stored != wanted else { continue }
                try database.run("DELETE FROM settings WHERE topic = ?", .text(topic.name))
                for (name, value) in wanted {
                    try database.run(
                        "INSERT INTO settings VALUES (?, ?, ?)", .text(topic.name), .text(name), .text(value))
                }
            }
        }
    }

    func grow(_ topic: String, to partitions: Int32) throws(TransportFailure) {
        try log.open().write { database in
            _ = try StoredPartition(TopicPartition(topic: topic, partition: 0), in: database)
            try Self.addPartitions(to: topic, upTo: partitions, in: database)
        }
    }

    private static func addPartitions(to topic: String, upTo count: Int32, in database: Database) throws {
        let existing = try database.number("SELECT count(*) FROM partitions WHERE topic = ?", .text(topic)) ?? 0
        for number in stride(from: existing, to: Int64(count), by: 1) {
            try database.run("INSERT INTO partitions (topic, number) VALUES (?, ?)", .text(topic), .number(number))
        }
    }

    func delete(_ topics: [String]) throws(TransportFailure) {
        try log.open().write { database in
            for topic in topics {
                try database.run("DELETE FROM partitions WHERE topic = ?", .text(topic))
                try database.run("DELETE FROM settings WHERE topic = ?", .text(topic))
            }
            try database.run("DELETE FROM offsets WHERE partition NOT IN (SELECT id FROM partitions)")
        }
    }

    func delete(group: String) throws(TransportFailure) -> GroupDeletion {
        if log.groupHasMembers() { return .isInUse }
        try log.open().write { try $0.run("DELETE FROM offsets WHERE group_id = ?", .text(group)) }
        return .done
    }

    func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws(TransportFailure) {
        try log.open().write { database in
            for (name, offset) in offsets {
                let partition = try StoredPartition(name, in: database)
                guard offset <= partition.next else {
                    throw TransportFailure.fatal("trim \(name): it ends before offset \(offset)")
                }
                try database.raiseFirstOffset(of: partition, to: offset)
            }
        }
    }

    func poll() {}
    func close() {}
}

extension Database {
    func raiseFirstOffset(of partition: StoredPartition, to offset: Int64) throws(DatabaseFailure) {
        try run("UPDATE partitions SET first = ?1 WHERE id = ?2 AND first < ?1", .number(offset), .number(partition.id))
    }
}
