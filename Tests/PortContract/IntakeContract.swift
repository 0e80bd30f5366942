// The contract of the intake's watermark, the time up to which it has read its sources. Time-based rules fire only when
// the end offset of the intake's events carries one.
import Worker

extension ContractRecord {
    /// The state record with which the intake announces a watermark.
    static func readUntil(_ time: Int64) -> ContractRecord {
        ContractRecord(key: Array("read-until".utf8), value: Array(String(time).utf8))
    }
}

let intakeContract: [Clause<any BrokerHarness>] = [
    Clause("the end offset of the intake's events covers a fresh watermark, and stalls with the intake") { harness in
        let topics = try harness.createIntakeTopics()
        let events = TopicPartition(topic: topics.events, partition: 0)
        let state = TopicPartition(topic: topics.intake, partition: 0)
        try harness.send([.readUntil(1_000_000)], to: state)
        let source = try harness.follower(watching: topics)
        defer { source.close() }
        try source.assign([events: 0, harness.first: 0])
        func poll() -> (events: EndOffsetSample?, direct: EndOffsetSample?) {
            _ = source.poll(timeout: 20)
            return (source.endOffset(of: events), source.endOffset(of: harness.first))
        }
        let startedAt = harness.clock
        try harness.waitFor("end offsets of the other topic") {
            let samples = poll()
            try require(samples.events == nil, "a watermark from before the watch was taken for a fresh one")
            return samples.direct?.requestedAt ?? 0 > startedAt + 300
        }

        // Each watermark is the number of events that precede it.
        var (sent, seen) = (Int64(0), Set<Int64>())
        try harness.waitFor("three watermarks") {
            sent += 1
            try harness.send([ContractRecord("event")], to: events)
            try harness.send([.readUntil(sent)], to: state)
            let samples = poll()
            try require(samples.direct?.sourceWatermark == nil, "a topic that is read directly has a watermark")
            guard let sample = samples.events else { return false }
            guard let watermark = sample.sourceWatermark, watermark <= sample.offset else {
                throw ContractViolation("the end offset does not cover its watermark: \(sample)")
            }
            seen.insert(watermark)
            return seen.count == 3
        }

        try harness.waitFor("the samples to cease") {
            let samples = poll()
            return samples.direct?.requestedAt ?? 0 > (samples.events?.requestedAt ?? 0) + 1_000
        }
    }
]
