// Keeps the marks of the pulled inputs, and decides from them whether rfmd may lack orders. One rule covers a failing
// poll, a hanging one, rfmd's own downtime and a restore: the latest complete poll is too long ago.

struct PullWatch {
    /// This includes the pulls that are no longer configured, which resume at their marks if they come back.
    private(set) var marks: [String: PullMark] = [:]
    /// By key, the progress at which an operator has declared that no orders are missing.
    private var accepted: [String: String]
    private var unsaved: [String: String] = [:]

    private static let markPrefix = "pull/"
    private static let samplePrefix = "sample/pull/"
    private static let acceptancePrefix = "accepted/pull/"
    /// The longest time limit of a query, in ms.
    private static let maxPartDuration: Int64 = 6 * 3_600_000

    init(_ records: [String: String]) {
        accepted = records.filter { $0.key.hasPrefix(Self.acceptancePrefix) }
        for (key, text) in records where key.hasPrefix(Self.markPrefix) {
            let topic = String(key.dropFirst(Self.markPrefix.count))
            marks[topic] = PullMark(text)
            if let sample = records[Self.samplePrefix + topic] { marks[topic]?.sample = PullSample(text: sample) }
        }
    }

    mutating func adopt(_ mark: PullMark, of topic: String) {
        let former = marks.updateValue(mark, forKey: topic)
        if former != mark { unsaved[Self.markPrefix + topic] = mark.text }
        if former?.sample ?? PullSample() != mark.sample { unsaved[Self.samplePrefix + topic] = mark.sample.text }
        // A rebuild can bring the accepted progress back, and must then hold actions again.
        let (key, progress) = acceptance(of: topic)
        if accepted[key] ?? progress != progress { (accepted[key], unsaved[key]) = (nil, "none") }
    }

    func awaitsHistory(_ topic: String) -> Bool { marks[topic]?.polledAt == nil && !isAccepted(topic) }

    func hasPolled(_ topic: String, since time: Int64) -> Bool {
        marks[topic]?.polledAt ?? .min >= time || isAccepted(topic)
    }

    /// Returns true if the pull awaits its history, or is overdue.
    func isStalled(_ topic: String, patience: Int64, at now: Int64) -> Bool {
        let mark = marks[topic] ?? PullMark()
        // A poll may have to wait for one part of a reread, and then takes as long itself.
        let limit = patience + 2 * min(max(mark.slowest, 0), Self.maxPartDuration)
        return mark.polledAt.map { abs(now - $0) > limit } != false && !isAccepted(topic)
    }

    /// Returns the record that ends the wait for a pull, until that pull advances.
    func acceptance(of topic: String) -> SourceWatch.Record {
        (Self.acceptancePrefix + topic, "\(marks[topic]?.cursor ?? 0) \(marks[topic]?.polledAt ?? 0)")
    }

    private func isAccepted(_ topic: String) -> Bool {
        let (key, progress) = acceptance(of: topic)
        return accepted[key] == progress
    }

    mutating func takeRecords() -> [SourceWatch.Record] { exchange(&unsaved, with: [:]).sorted { $0.key < $1.key } }
}
