// The contracts of `PlainSink` and `ConfirmingSink`, the timestamps of all producers, and fencing between processes.
import Worker

extension PlainSink {
    /// Enqueues a record that has a value.
    fileprivate func send(_ record: ContractRecord, to partition: TopicPartition) throws {
        try (record.value ?? []).withUnsafeBytes {
            try send(to: partition, key: record.key, value: $0, headers: record.headers, timestamp: record.timestamp)
        }
    }
}

extension ClusterHarness {
    /// Sends all records through one `ConfirmingSink` before it polls, and returns the outcome of each.
    package func confirm(_ records: [(TopicPartition, ContractRecord)]) throws -> [TransportFailure?] {
        let producer = try brokers("receiver").confirmingProducer(timeout: 20_000)
        var outcomes = [[TransportFailure?]](repeating: [], count: records.count)
        for (index, (partition, record)) in records.enumerated() {
            var copy = CopiedRecord(key: record.key, value: record.value, headers: record.headers)
            copy.timestamp = record.timestamp
            producer.send(copy, to: partition) { outcomes[index].append($0) }
        }
        try waitFor("an outcome for each record") {
            producer.poll(timeout: 50, orReadable: -1)
            return !outcomes.contains(where: \.isEmpty)
        }
        producer.poll(timeout: 0, orReadable: -1)
        try require(outcomes.allSatisfy { $0.count == 1 }, "a record has several outcomes")
        try require(!producer.hasFailed, "the producer has failed")
        return outcomes.map { $0[0] }
    }

    /// Checks that a partition holds exactly these records, from offset 0.
    fileprivate func requireContents(_ sent: [ContractRecord], in partition: TopicPartition) throws {
        let read = try readWithHeaders(partition)
        try require(read.map(\.offset) == Array(0..<Int64(sent.count)), "read \(read.count) of \(sent.count) records")
        for (record, sent) in zip(read, sent) {
            let copy = ContractRecord(
                key: record.key, value: record.value, timestamp: record.timestamp, headers: record.headers)
            try require(copy == sent, "the record at offset \(record.offset) has changed")
        }
    }
}

/// Returns records that differ in every part. Some have no key, and some have no headers.
private func variedRecords(_ count: Int, bytes: Int) -> [ContractRecord] {
    (0..<count).map { number in
        let headers = [RecordHeader("number", "\(number)"), RecordHeader(name: "null", value: nil)]
        return ContractRecord(
            key: number % 3 == 0 ? nil : Array("key \(number)".utf8),
            value: Array("\(number)".utf8) + [UInt8](repeating: 7, count: bytes),
            timestamp: 1_700_000_000_000 - Int64(number), headers: number % 2 == 0 ? [] : headers)
    }
}

private let oversized = ContractRecord(key: nil, value: incompressible(3_000))

let producerContract: [Clause<any ClusterHarness>] = [
    Clause("a plain producer has stored all records in order once it is flushed") { harness in
        let producer = try harness.brokers("a").producer(name: "a")
        // These are more than the embedded log puts into one transaction.
        let (many, few) = (variedRecords(600, bytes: 10_000), variedRecords(4, bytes: 1))
        for record in many { try producer.send(record, to: harness.first) }
        for record in few {
            try producer.send(record, to: harness.second)
            try producer.flush()
        }
        try producer.flush()
        try harness.requireContents(many, in: harness.first)
        try harness.requireContents(few, in: harness.second)
    },
    Clause("a plain producer reports a record that it cannot store") { harness in
        let partition = TopicPartition(topic: harness.sizeLimited, partition: 0)
        let producer = try harness.brokers("a").producer(name: "a")
        try producer.send(oversized, to: partition)
        try mustFail("flushing an oversized record", { $0.text.contains("too large") }) { try producer.flush() }
        // Otherwise a caller that tries again would take the record for stored.
        try mustFail("flushing again", { $0.text.contains("too large") }) { try producer.flush() }
        try require(try harness.read(partition).isEmpty, "the oversized record was stored")
    },
    Clause("a confirming producer confirms each record once, and has stored them in order by then") { harness in
        let records = variedRecords(500, bytes: 100)
        let outcomes = try harness.confirm(records.map { (harness.first, $0) })
        try require(outcomes.allSatisfy { $0 == nil }, "records failed: \(outcomes.compactMap { $0 })")
        try harness.requireContents(records, in: harness.first)
    },
    Clause("a confirming producer fails an oversized record, but not those for other partitions") { harness in
        let (records, limited) = (variedRecords(40, bytes: 1), TopicPartition(topic: harness.sizeLimited, partition: 0))
        var all = records.map { (harness.first, $0) }
        all.insert((limited, oversized), at: 20)
        let outcomes = try harness.confirm(all)
        let failed = outcomes.indices.filter { outcomes[$0] != nil }
        try require(failed == [20], "expected only record 20 to fail, got \(failed)")
        try harness.requireContents(records, in: harness.first)
        try require(try harness.read(limited).isEmpty, "the oversized record was stored")
    },
    Clause("LogAppendTime replaces every producer's timestamp, and CreateTime supplies only a missing one") { harness in
        let stamped = TopicPartition(topic: "\(harness.name).stamped", partition: 0)
        try harness.create([stamped.topic], partitions: 1, configuration: [("message.timestamp.type", "LogAppendTime")])
        let old: Int64 = 1_700_000_000_000
        let records = [stamped, harness.first].flatMap { partition in
            [old, nil].map { (partition, ContractRecord(key: nil, value: [1], timestamp: $0)) }
        }
        // The clocks round differently.
        let before = harness.clock - 5
        let producer = try harness.brokers("a").producer(name: "a")
        for (partition, record) in records { try producer.send(record, to: partition) }
        try producer.flush()
        _ = try harness.confirm(records)
        let sink = try harness.sink("a")
        defer { sink.close() }
        try sink.initialize { false }
        _ = try ContractTransaction(messages: records).commit(to: sink, as: nil)
        let now = before...harness.clock + 5
        func times(_ partition: TopicPartition) throws -> [String] {
            try harness.read(partition).map { $0.timestamp == old ? "old" : now ~= $0.timestamp ?? 0 ? "now" : "\($0)" }
        }
        let (replaced, kept) = (try times(stamped), try times(harness.first))
        try require(replaced == ["now", "now", "now", "now", "now", "now"], "LogAppendTime gave \(replaced)")
        try require(kept == ["old", "now", "old", "now", "old", "now"], "CreateTime gave \(kept)")
    },
    Clause("another process fences the producer with its name, and no other") { harness in
        let (sink, bystander) = (try harness.sink("a"), try harness.sink("b"))
        defer { for each in [sink, bystander] { each.close() } }
        func commit(_ text: String, to sink: any TransactionSink) throws {
            _ = try ContractTransaction(messages: [(harness.outputs[0], ContractRecord(text))]).commit(
                to: sink, as: nil)
        }
        for each in [sink, bystander] { try each.initialize { false } }
        try commit("before", to: sink)
        try harness.whileDaemonRuns("a") {}
        try mustFail("a commit by the replaced producer", { if case .fenced = $0 { true } else { false } }) {
            try commit("fenced", to: sink)
        }
        try commit("bystander", to: bystander)
        let read = try harness.read(harness.outputs[0]).map(\.text)
        try require(read == ["before", "bystander"], "unexpected records \(read)")
    },
]
