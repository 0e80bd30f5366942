// Checks whether a new version of the rules can replace the active one once there is customer state. That state
// contains only as much history as the old version needed.
import Codec
import Engine
import Model
import Rules

package enum VersionCompatibility {
    package typealias CompiledVersion = (version: Version, rules: Ruleset)

    /// The error message shown when `identity`, which merges customer ids, is enabled on state from an earlier release.
    /// Such state is split into shards, one per partition, that each hash order ids with a different key.
    package static let identityNeedsRecount =
        "'identity' needs a recount. An earlier release created this state and hashed order ids differently in each shard, so an "
        + "order shared by two merged customers would be counted twice. Run 'rfmd recount', or remove 'identity'"

    /// Returns a message that explains the incompatibility and how to resolve it, or nil if the versions are
    /// compatible. With `published`, the new rules must also find the statistics that they need in a fit. A restore
    /// turns `offersRecount` off, because a recount would not bring back what only the backup holds.
    package static func problem(
        of next: CompiledVersion, after previous: CompiledVersion, published: PublishedState? = nil,
        offersRecount: Bool = true
    ) -> String? {
        objection(to: next, after: previous, offersRecount: offersRecount)?.text
            ?? published?.problem(of: next, after: previous.version.fit)
    }

    /// Returns why the stored state cannot serve the new rules, or nil if it can.
    package static func objection(to next: CompiledVersion, after previous: CompiledVersion, offersRecount: Bool = true)
        -> Objection?
    {
        let recount = offersRecount ? ", or rebuild the state from the inputs: \(Worker.resetInstructions)" : ""
        let (old, new) = (previous.version.money.currency, next.version.money.currency)
        if old != new {
            return Objection(
                "money.currency cannot change from \(old) to \(new) while amounts are stored in \(old). Change it back"
                    + recount)
        }
        do throws(Engine.VersionRefusal) { try Engine.check(next.rules, after: previous.rules) } catch {
            switch error {
            case .longerWindow(let days, let rules):
                return Objection(
                    "\(rules.joined(separator: ", ")) \(rules.count == 1 ? "needs" : "need") a window longer than the \(days) days of retained history. Use at most \(days) days"
                        + recount, cause: .invalidWindow(maxDays: Int(days)))
            case .otherHalfLives:
                return Objection(
                    "activity.half_lives cannot change while stored click counts use the old values. Change them back"
                        + recount)
            }
        }
        return nil
    }
}
