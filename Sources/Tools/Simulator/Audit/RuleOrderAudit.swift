// Checks that a shard takes its rules in the order in which the group has numbered them, whichever instance serves it.
import Codec
import Model
import Rules
import Worker

struct RuleOrderAudit {
    private let world: World
    /// The rule set of each number, and when it got that number.
    private var numbered: [(set: Digest?, at: Int64)] = []
    /// The earliest index in `numbered` that is consistent with the shard's journal so far.
    private var index = 0

    init(_ world: World) {
        self.world = world
        for (_, entry) in world.cluster.committed(in: World.outputs.versions) {
            guard let record = entry.versionsRecord, case .ruleSetNumber(numbered.count + 1, _) = record.key else {
                continue
            }
            numbered.append((record.value.flatMap { Digest(hexBytes: $0[...]) }, entry.timestamp))
        }
    }

    /// The three rule sets differ in the names of their ladders, which no edit or fit changes.
    private func set(of version: Version?) -> Int? {
        world.versions.firstIndex { $0.ladders.map(\.name) == version?.ladders.map(\.name) }
    }

    /// `writtenAt` is the true time at which the batch was written. `hasLostJournal` is true if nobody could know which
    /// rules the shard had before this batch.
    mutating func check(_ record: JournalRecord, writtenAt: Int64, hasLostJournal: Bool, _ versions: [Digest: Version])
        throws(Violation)
    {
        guard world.options.numbersRules else { return }
        if hasLostJournal { index = 0 }
        for digest in record.slices.map(\.version) + [record.version] {
            let set = set(of: versions[digest])
            let wanted = set.map(RuleFiles.digest)
            guard let next = numbered[index...].firstIndex(where: { $0.set == wanted && $0.at <= writtenAt }) else {
                throw Violation(
                    "shard \(record.shard), batch \(record.batch): went back to rule set \(set ?? -1) after number \(index + 1)"
                )
            }
            index = next
        }
    }

    /// Checks that a shard has taken the rules with which every instance was restarted in the end.
    func checkFinal(_ version: Version?, rules: Int) throws(Violation) {
        guard world.options.numbersRules, set(of: version) != rules else { return }
        throw Violation(
            "a shard finished with rule set \(set(of: version) ?? -1), although every instance has \(rules)")
    }
}
