// Checks the intake's events, dead letters and `read-until` watermarks against the contents of its source topics.
import Codec
import Model
import Worker

struct IntakeAudit {
    /// The output that the intake must produce for a source record.
    private enum Fate {
        case event(customer: String)
        case letter(reason: String)
        case nothing
    }

    private struct Source {
        var partition: TopicPartition
        var offset: Int64
        var entry: LogEntry
        /// True if the record was deleted, possibly before the intake read it.
        var mayBeLost: Bool
        /// The latest clock reading, in ms, at which an end offset request did not include this record yet.
        var isMissingAt: Int64

        var name: String { "\(partition), offset \(offset)" }
    }

    /// The time that the intake may need to discover a new partition. It checks its sources every 10 s.
    private static let unseenMilliseconds: Int64 = 10_600

    private let world: World
    /// The source records by Kafka timestamp. Each has a unique timestamp, and its event keeps that timestamp.
    private var sources: [Int64: Source] = [:]

    init(_ world: World) {
        self.world = world
        for partition in world.sourcePartitions {
            let answers = world.answers[partition] ?? []
            for (offset, entry) in world.cluster.log(partition).committed() {
                var latest = answers.filter { $0.offset <= offset }.map(\.askedAt).max() ?? .min
                if let birth = world.births[partition] {
                    latest = max(latest, birth + IntakeAudit.unseenMilliseconds + world.mostSkew)
                }
                sources[entry.timestamp] = Source(
                    partition: partition, offset: offset, entry: entry,
                    mayBeLost: world.losses[partition]?.contains { $0.contains(offset) } == true, isMissingAt: latest)
            }
        }
    }

    /// Runs all checks. `isComplete` is true if all input was consumed. `clockAdvances` holds, for each advance of a
    /// shard's clock, how far the shard had read the intake's events.
    func run(isWhole: Bool, ends: [Expected.End]) throws(Violation) {
        let events = try checkEvents()
        let letters = try checkLetters()
        if isWhole {
            for (timestamp, source) in sources.sorted(by: { $0.key < $1.key }) where !source.mayBeLost {
                switch fate(of: source.entry) {
                case .event where !events.contains(timestamp): throw Violation("\(source.name): its event is missing")
                case .letter where !letters.contains(timestamp):
                    throw Violation("\(source.name): its dead letter is missing")
                default: break
                }
            }
        }
        try checkNotes()
        try checkEnds(ends)
    }

    private func fate(of entry: LogEntry) -> Fate {
        guard let value = entry.value else { return .nothing }
        let text = String(decoding: value, as: UTF8.self)
        if text.contains("newsletter") { return .nothing }
        // The workload's malformed records lack the closing brace or have one too many.
        guard text.hasSuffix("}"), !text.hasSuffix("}}"), let id = IntakeAudit.member("customer_id", of: text),
            let occurredAt = IntakeAudit.member("occurred_at", of: text).flatMap(CivilTime.parse)
        else { return value.first == 0 ? .nothing : .letter(reason: "not_json") }
        // Compare with the record's timestamp, because a clock that is behind must not cause a rejection.
        if occurredAt > entry.timestamp + world.versions[0].maxFuture { return .letter(reason: "too_far_in_future") }
        return .event(customer: id)
    }

    private static func member(_ name: String, of text: String) -> String? {
        guard let start = text.firstRange(of: "\"\(name)\":\"") else { return nil }
        return String(text[start.upperBound...].prefix { $0 != "\"" })
    }

    /// Compares two field values, ignoring the trailing zeros that the intake strips from amounts.
    private static func isSame(_ one: String?, _ other: String?) -> Bool {
        let plain = [one, other].map { text in
            guard let text, text.contains("."), !text.hasSuffix("Z") else { return text }
            return text.replacing(/\.?0*$/, with: "")
        }
        return plain[0] == plain[1]
    }

    // MARK: Events and dead letters

    /// Checks that each event comes from exactly one source record, has the customer's key and partition, and keeps the
    /// order of its source. Returns the timestamps of the events.
    private func checkEvents() throws(Violation) -> Set<Int64> {
        var seen: Set<Int64> = []
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.events, partition: index))
            var last: [TopicPartition: Int64] = [:]
            for (offset, entry) in log.committed() {
                let here = "\(log.partition), offset \(offset)"
                guard let source = sources[entry.timestamp],
                    case .event(let customer) = fate(of: source.entry)
                else { throw Violation("\(here): no source record should have produced this event") }
                if !seen.insert(entry.timestamp).inserted {
                    throw Violation("\(here): duplicate event for \(source.name)")
                }
                let isPlaced = Array(customer.utf8).withUnsafeBytes { id in
                    entry.key.map { id.elementsEqual($0) } == true
                        && KeyPlacement.murmur2.partition(of: id, among: world.options.shards) == index
                }
                if !isPlaced {
                    throw Violation(
                        "\(here): the event of \(source.name) has the wrong key or partition for customer \(customer)")
                }
                try compare(entry, with: source, here)
                if let before = last[source.partition], before > source.offset {
                    throw Violation(
                        "\(here): the event of \(source.name) is out of order: it follows the event of offset \(before)"
                    )
                }
                last[source.partition] = source.offset
            }
        }
        return seen
    }

    /// Compares an event with its source record. Simulated sources use the same field names as native events.
    private func compare(_ event: LogEntry, with source: Source, _ here: String) throws(Violation) {
        let texts = [event.value, source.entry.value].map {
            String(decoding: $0 ?? .init(start: nil, count: 0), as: UTF8.self)
        }
        for name in ["type"] + Field.allCases.map(\.name)
        where !IntakeAudit.isSame(IntakeAudit.member(name, of: texts[0]), IntakeAudit.member(name, of: texts[1])) {
            throw Violation(
                "\(here): \(name) differs from \(source.name):\n  actual   \(texts[0])\n  expected \(texts[1])")
        }
        let marks = [event, source.entry].map { $0.headers.contains { $0.name == "rfm-backfill" } }
        if marks[0] != marks[1] { throw Violation("\(here): the backfill header differs from \(source.name)") }
    }

    /// Checks that each dead letter belongs to exactly one unusable source record. Returns the timestamps of those
    /// records.
    private func checkLetters() throws(Violation) -> Set<Int64> {
        var seen: Set<Int64> = []
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.deadLetters, partition: index))
            for (offset, entry) in log.committed() where IntakeAudit.isLetterOfSource(entry, world) {
                let here = "\(log.partition), offset \(offset)"
                guard let timestamp = entry.errorHeader("timestamp").flatMap({ Int64($0) }),
                    let source = sources[timestamp]
                else { throw Violation("\(here): the dead letter matches no source record: \(entry.errorText)") }
                guard case .letter(let reason) = fate(of: source.entry),
                    Expected.Letter(
                        partition: source.partition, offset: source.offset, entry: source.entry, reason: reason
                    ).isTold(by: entry, world.options)
                else {
                    throw Violation("\(here): wrong or unexpected dead letter for \(source.name): \(entry.errorText)")
                }
                if !seen.insert(timestamp).inserted {
                    throw Violation("\(here): duplicate dead letter for \(source.name)")
                }
            }
        }
        return seen
    }

    static func isLetterOfSource(_ entry: LogEntry, _ world: World) -> Bool {
        world.sourceOptions.topics.contains { $0.name == entry.errorHeader("topic") }
    }

    // MARK: Watermarks

    /// Checks each `read-until` watermark: earlier transactions must cover every record that the sources held at that
    /// time.
    private func checkNotes() throws(Violation) {
        let log = world.cluster.log(World.intakeNotes)
        var positions: [String: [Int64]] = [:]
        var transaction: [(name: String, value: String)] = []
        for (offset, entry) in log.entries.enumerated() {
            if entry.isMarker {
                for note in transaction where note.name.hasPrefix("positions/") {
                    positions[String(note.name.dropFirst("positions/".count))] = note.value.split(separator: " ")
                        .compactMap { Int64($0) }
                }
                transaction = []
                continue
            }
            guard entry.isVisible, let key = entry.key, let value = entry.value else { continue }
            let note = (name: String(decoding: key, as: UTF8.self), value: String(decoding: value, as: UTF8.self))
            transaction.append(note)
            guard note.name == "read-until", let instant = Int64(note.value) else { continue }
            for source in sources.values where source.isMissingAt < instant && !source.mayBeLost {
                let partition = Int(source.partition.partition)
                let known = positions[source.partition.topic] ?? []
                if partition < known.count && source.offset < known[partition] { continue }
                throw Violation(
                    "\(log.partition), offset \(offset): the read-until watermark is \(instant), but \(source.name) had not been read"
                )
            }
        }
    }

    /// Checks that a shard advanced its clock to a time only after it had applied the events of all records that the
    /// sources held at that time.
    private func checkEnds(_ ends: [Expected.End]) throws(Violation) {
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.events, partition: index))
            let events = log.committed().compactMap { offset, entry in sources[entry.timestamp].map { (offset, $0) } }
            for end in ends where end.partition == log.partition {
                guard let early = events.first(where: { $0.0 >= end.position && $0.1.isMissingAt < end.endedAt }) else {
                    continue
                }
                throw Violation(
                    "\(end.place): the clock advanced to \(end.endedAt) before the event of \(early.1.name) was applied"
                )
            }
        }
    }
}
