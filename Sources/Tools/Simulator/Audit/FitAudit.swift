// Checks that a shard applies fitted models in the order in which they were published, even across reassignments and
// rebuilds. A fitted model (`Fit`) holds rule parameters that were estimated from the order history.
import Codec
import Engine
import Model
import Rules

struct FitAudit {
    private let published: [(fit: Fit, at: Int64)]
    /// The index in `published` of the model that the shard applied last, or nil if it has applied none. If the same
    /// model was published several times, this is the earliest publication that is consistent with the journal.
    private var publicationIndex: Int?

    init(_ published: [(fit: Fit, at: Int64)]) { self.published = published }

    /// Checks each version of the rules that a committed batch activates. `writtenAt` is the simulated time at which
    /// the batch was written, in ms, without the clock error of the process that wrote it.
    mutating func check(_ record: JournalRecord, writtenAt: Int64, _ versions: [Digest: Version]) throws(Violation) {
        let location = "shard \(record.shard), batch \(record.batch)"
        let digests = record.slices.isEmpty ? [record.version] : record.slices.filter(\.installsVersion).map(\.version)
        for version in digests.compactMap({ versions[$0] }) {
            let needsFit = (try? version.ruleset().needsFit) == true
            guard let fit = version.fit else {
                if needsFit && publicationIndex != nil {
                    throw Violation("\(location): the new rules version lacks the fitted model")
                }
                continue
            }
            if !needsFit { throw Violation("\(location): the rules version includes a model that no rule uses") }
            publicationIndex = published[(publicationIndex ?? 0)...].firstIndex { $0.fit == fit && $0.at <= writtenAt }
            if publicationIndex == nil {
                throw Violation(
                    "\(location): model \(fit.id) is older than the one before it, or had not been published")
            }
        }
    }

    /// Checks that a shard that has caught up uses the newest model.
    func checkFinal(_ shard: ShardAudit) throws(Violation) {
        let (rules, newest) = (shard.engine.rules, published.last?.fit)
        guard rules.needsFit, rules.fit != newest else { return }
        throw Violation(
            "shard \(shard.last.shard) finished with model \(rules.fit?.id ?? "none"), but the newest is \(newest?.id ?? "none")"
        )
    }
}
