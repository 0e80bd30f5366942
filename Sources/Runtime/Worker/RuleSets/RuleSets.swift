// The numbers that a group has given to its sets of rules (docs/development/decisions/0111). A set is the text of the
// rules in a configuration file, and is known by its digest. One set gives many rules versions, because a version also
// depends on the release, the fit and the edits.
//
// The invariants are:
//
//   - Each number belongs to one set. The first record with a number wins, so Kafka's order acts as a compare-and-set.
//   - A set's number is the highest that it has won. It never falls, and it rises only when the set is put in force again.
//   - A version's number is the highest of the sets that gave it, and a shard's number is that of its version.
//
// A set or a version that the group has never numbered has the number 0.
import Codec
import Model

package struct RuleSets: Sendable, Equatable {
    /// A value that cannot be read still uses up its number.
    private var winners: [Int: Digest?] = [:]
    /// For each version, the sets that gave it, and the output topics that it had under each of them.
    private var origins: [Digest: [Digest: String]] = [:]

    /// The highest number so far, or 0.
    package var newest: Int { winners.keys.max() ?? 0 }

    package func set(numbered number: Int) -> Digest? { winners[number] ?? nil }

    package func number(of set: Digest) -> Int { winners.filter { $0.value == set }.keys.max() ?? 0 }

    package func isNewest(_ set: Digest) -> Bool { self.set(numbered: newest) == set }

    func origins(of version: Digest) -> [Digest: String] { origins[version] ?? [:] }

    /// Adds the next record of `rfm.versions`.
    mutating func add(_ record: VersionsRecord) {
        guard let value = record.value else { return }
        switch record.key {
        case .ruleSetNumber(let number, _) where winners[number] == nil:
            winners.updateValue(Digest(hexBytes: value[...]), forKey: number)
        case .origin(let version, let set):
            origins[version, default: [:]][set] = String(decoding: value, as: UTF8.self)
        default: break
        }
    }
}
