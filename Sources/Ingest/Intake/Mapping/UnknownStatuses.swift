// What happens to a status that no list of the mapping has. Either its order is rejected, or the mapping guesses, and the
// intake remembers the status until the mapping lists it (docs/orders/pull.md).
import Codec
import Model

package struct GuessedStatus: Equatable, Sendable {
    package let topic: String
    package let name: String
}

struct GuessedStatuses {
    private static let keyPrefix = "statuses/"
    /// A source could send another status with every order.
    private static let maxPerInput = 20

    private var names: [String: [String]] = [:]
    private var unsavedTopics: Set<String> = []

    init(_ records: [String: String]) {
        for (key, text) in records where key.hasPrefix(Self.keyPrefix) {
            names[String(key.dropFirst(Self.keyPrefix.count))] = text.split(separator: "\n").map(String.init)
        }
    }

    mutating func note(_ status: String, in mapping: SourceMapping) {
        let name = String(status.map { $0.isNewline ? " " : $0 })
        if names[mapping.topic]?.contains(name) == true { return }
        let open = names[mapping.topic, default: []].filter(mapping.guesses)
        if open.count >= Self.maxPerInput { return }
        names[mapping.topic] = open + [name]
        unsavedTopics.insert(mapping.topic)
    }

    /// Returns those that these mappings still do not list.
    func unconfirmed(by mappings: [SourceMapping]) -> [GuessedStatus] {
        mappings.flatMap { mapping in
            names[mapping.topic, default: []].filter(mapping.guesses).map {
                GuessedStatus(topic: mapping.topic, name: $0)
            }
        }
    }

    mutating func takeRecords() -> [SourceWatch.Record] {
        exchange(&unsavedTopics, with: []).sorted().map {
            (Self.keyPrefix + $0, names[$0, default: []].joined(separator: "\n"))
        }
    }
}

extension SourceMapping {
    /// Whether this status falls through a source with `else: report`.
    package func guesses(_ status: String) -> Bool {
        for event in events where event.kind == .order {
            for case .at(_, let options) in event.fields[.status] ?? [] {
                if Array(status.utf8).withUnsafeBytes({ options.statuses.name(of: $0) }) != nil { return false }
                if options.statuses.reportsUnlisted { return true }
            }
        }
        return false
    }
}

extension Rejection {
    init(unknownStatus status: String, at path: RecordPath, isOfQuery: Bool) {
        let advice =
            isOfQuery
            ? "let the query translate it, as in CASE status WHEN '\(status)' THEN 'counts' ELSE status END; use"
            : "add it to one of these lists in the input's fields, for example status: { at: \(path.text), LIST: ['\(status)'] }, where LIST is"
        self.init(
            .wrongField, field: Field.status.name,
            expected:
                "a status listed under 'counts', 'gone' or 'pending', but found '\(status)': \(advice) "
                + "counts if such an order is paid, gone if it is cancelled, and otherwise pending",
            cause: .unknownStatus(status))
    }
}
