// Checks that a shard uses fits in publication order, even across reassignments and rebuilds. A shard is the customer
// state of one partition. A fit is a set of rule parameters estimated from the order history.
import Codec
import Engine
import Model
import Rules

struct FitAudit {
    private let published: [(fit: Fit, at: Int64)]
    /// The index of the shard's latest fit in `published`, or nil if the shard has not had a fit. If several entries
    /// could match, this is the earliest.
    private var publicationIndex: Int?

    init(_ published: [(fit: Fit, at: Int64)]) { self.published = published }

    /// Checks the rules versions that a committed batch activates. `writtenAt` is the true time of its journal record,
    /// in ms.
    mutating func check(_ record: JournalRecord, writtenAt: Int64, _ versions: [Digest: Version]) throws(Violation) {
        let location = "shard \(record.shard), batch \(record.batch)"
        let digests = record.batch == 0 ? [record.version] : record.slices.filter(\.installsVersion).map(\.version)
        for version in digests.compactMap({ versions[$0] }) {
            let needsFit = (try? version.ruleset().needsFit) == true
            guard let fit = version.fit else {
                if needsFit && publicationIndex != nil { throw Violation("\(location): the shard lost its fit") }
                continue
            }
            if !needsFit { throw Violation("\(location): the rules have a fit but do not need one") }
            publicationIndex = published[(publicationIndex ?? 0)...].firstIndex { $0.fit == fit && $0.at <= writtenAt }
            if publicationIndex == nil {
                throw Violation(
                    "\(location): the fit \(fit.id) is older than the shard's last one, or was never in force")
            }
        }
    }

    /// Checks that a shard that has caught up uses the newest fit.
    func checkFinal(_ shard: ShardAudit) throws(Violation) {
        let (rules, newest) = (shard.engine.rules, published.last?.fit)
        guard rules.needsFit, rules.fit != newest else { return }
        throw Violation(
            "shard \(shard.last.shard) ends on the fit \(rules.fit?.id ?? "none"), but the newest is \(newest?.id ?? "none")"
        )
    }
}
