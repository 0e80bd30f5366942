// Maps some of a source's orders as the intake would map its history, so that `rfmd add` can show the result beforehand.
import Codec
import Config
import Model
import Offline
import Worker

struct PullPreview {
    /// A reason may quote a value, so each order could have its own.
    private static let shownReasons = 5

    /// One for each order.
    private(set) var reports: [RecordReport] = []

    init(_ values: [[UInt8]], topic: String, _ configuration: Configuration) throws(TextFailure) {
        guard let input = configuration.input(topic) else { throw TextFailure(text: "'\(topic)' is not an input") }
        let (inspector, bytes) = (RecordInspector(configuration, input), ByteBuffer())
        defer { withExtendedLifetime(bytes) {} }
        let origin = OfflineRecord.Origin(TopicPartition(topic: topic, partition: 0))
        for (offset, value) in values.enumerated() {
            let copy = CopiedRecord(value: value, headers: [RecordHeader("rfm-backfill", "true")])
            let events = try inspector.reports(
                of: OfflineRecord(copy, origin: origin, offset: Int64(offset), in: bytes))
            reports.append(events.first ?? RecordReport(outcome: .skipped("it contains no event")))
        }
    }

    private var rejections: [String] {
        reports.compactMap { report in
            guard case .rejected(let rejection, _) = report.outcome else { return nil }
            return rejection.unknownStatus.map { "the status '\($0)' is unknown" } ?? report.explanation
        }
    }

    var unknownStatuses: [String] {
        let found = reports.compactMap {
            if case .rejected(let rejection, _) = $0.outcome { rejection.unknownStatus } else { nil }
        }
        return Set(found).sorted()
    }

    var areMostRejected: Bool { 2 * rejections.count > reports.count }

    var reasonIfAllAreRejected: String? { rejections.count == reports.count ? rejections.first : nil }

    func rejectionNotes(among selection: String) -> [String] { notes(on: rejections, "rejected", among: selection) }

    func skipNotes(among selection: String) -> [String] {
        let reasons: [String] = reports.compactMap { if case .skipped(let reason) = $0.outcome { reason } else { nil } }
        return notes(on: reasons, "skipped", among: selection)
    }

    /// Returns a sentence for each of the commonest reasons. `selection` says which orders these are, such as "latest".
    private func notes(on reasons: [String], _ outcome: String, among selection: String) -> [String] {
        let counts = Dictionary(reasons.map { ($0, 1) }, uniquingKeysWith: +)
        return counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(Self.shownReasons).map {
            "\($0.value) of the \(selection) \(reports.count.counted("order")) would be \(outcome): \($0.key)"
        }
    }
}
