// The values of `--earlier`, which say whether rows of the files are orders that rfmd already has.
import Tables

package struct ConflictAnswers: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case zone, grouping, number, buyer, rewritten, repeated, renumbered
    }

    package private(set) var isSame: [Kind: Bool] = [:]
    package private(set) var cancelsMissing = false
    /// Whether to cancel the orders of earlier files that are missing as a whole.
    package private(set) var cancelsMissingFiles = false
    /// Whether an open conflict stops the import. Otherwise it is only a warning.
    package var asks = false

    package init() {}

    package mutating func addAnswers(_ list: String) throws(Refusal) {
        for entry in list.split(separator: ",") {
            let parts = entry.split(separator: "=").map(String.init)
            if parts.count == 2, let kind = Kind(rawValue: parts[0]),
                ["same", "separate"].contains(parts[1])
            {
                isSame[kind] = parts[1] == "same"
            } else if entry == "missing=cancel" {
                cancelsMissing = true
            } else if entry == "missing-files=cancel" {
                cancelsMissingFiles = true
            } else if entry == "ask" {
                asks = true
            } else {
                let kinds = Kind.allCases.map(\.rawValue).joined(separator: ", ")
                throw Refusal(
                    ofOption: "--earlier: '\(entry)' is not ask, missing=cancel, missing-files=cancel, CASE=same or "
                        + "CASE=separate. The cases are \(kinds)"
                )
            }
        }
    }
}
