// Whether one version can follow another where there are customers: their history was kept for the one before.
import Codec
import Engine
import Rules

package enum VersionSuccession {
    package typealias Rulebook = (version: Version, rules: Ruleset)

    /// What stands in the way, and the way out; nil if nothing does.
    package static func problem(of next: Rulebook, after before: Rulebook) -> String? {
        let (old, new) = (before.version.money.currency, next.version.money.currency)
        if old != new {
            return
                "money.currency cannot change from \(old) to \(new) while sums are kept in \(old). Put it back, or begin anew from the inputs: "
                + Worker.howToBeginAnew
        }
        do throws(Engine.VersionRefusal) { try Engine.check(next.rules, after: before.rules) } catch {
            switch error {
            case .longerWindow(let days, let rules):
                return
                    "\(rules.joined(separator: ", ")) \(rules.count == 1 ? "wants" : "want") a window longer than the \(days) days of history that are kept. Keep to \(days) days, or "
                    + "begin anew from the inputs: \(Worker.howToBeginAnew)"
            case .otherHalfLives:
                return
                    "activity.half_lives cannot change while clicks are counted by the old ones. Put them back, or begin anew from the inputs: "
                    + Worker.howToBeginAnew
            }
        }
        return nil
    }
}
