// Checks that a shard uses the published fits in their order, across all of its owners and geneses.
import Codec
import Engine
import Model
import Rules

struct FitAudit {
    private let published: [(fit: Fit, at: Int64)]
    /// The earliest publication that the shard's latest fit can stem from, or nil if it has had none.
    private var position: Int?

    init(_ published: [(fit: Fit, at: Int64)]) { self.published = published }

    /// Checks the rules versions that a journal record puts into effect. `writtenAt` is its true time in ms.
    mutating func check(_ record: JournalRecord, writtenAt: Int64, _ versions: [Digest: Version]) throws(Violation) {
        let location = "shard \(record.shard), batch \(record.batch)"
        let digests = record.batch == 0 ? [record.version] : record.slices.filter(\.installsVersion).map(\.version)
        for version in digests.compactMap({ versions[$0] }) {
            let needsFit = (try? version.ruleset().needsFit) == true
            guard let fit = version.fit else {
                if needsFit && position != nil { throw Violation("\(location): the shard lost its fit") }
                continue
            }
            if !needsFit { throw Violation("\(location): rules that need no fit have one") }
            position = published[(position ?? 0)...].firstIndex { $0.fit == fit && $0.at <= writtenAt }
            if position == nil {
                throw Violation(
                    "\(location): the fit \(fit.id) is older than the shard's last one, or was never in force")
            }
        }
    }

    /// Checks that a shard that has caught up decides with the newest fit.
    func checkFinal(_ shard: ShardAudit) throws(Violation) {
        let (rules, newest) = (shard.engine.rules, published.last?.fit)
        guard rules.needsFit, rules.fit != newest else { return }
        throw Violation(
            "shard \(shard.last.shard) ends on the fit \(rules.fit?.id ?? "none"), but the newest is \(newest?.id ?? "none")"
        )
    }
}
