// The significance test that the alerts about rungs (customer segments) and regions share. Many groups are tested at
// once, so the level is divided among them (the Bonferroni correction).
import Glibc

enum GroupTest {
    /// The chance that one evaluation finds any group unusual although nothing has changed.
    static let level = 0.001
    /// The smallest relative change that is reported. In a large shop, even a trivial change is significant.
    static let minChange = 0.2
    /// The number of whole days whose orders the alerts count.
    static let days: Int64 = 14

    /// A rung or a region that was tested.
    struct Finding {
        var alert: Alerts.Alert
        /// The change in the direction of the alert, in standard errors.
        var score: Double
        /// Whether the change is large enough to matter.
        var isLarge: Bool
    }

    /// Returns the reading of the most significant finding, with all findings as its `groups`. Without findings it
    /// returns a reading of `blank`, which resolves an open alert.
    static func reading(_ findings: [Finding], blank: Alerts.Alert) -> Alerts.Reading {
        let groups = findings.sorted { $0.score > $1.score }.map { finding in
            let chance = erfc(finding.score / 2.0.squareRoot()) / 2
            return Alerts.Reading(
                alert: finding.alert, isUnusual: finding.isLarge && chance * Double(findings.count) < level)
        }
        var reading = groups.first(where: \.isUnusual) ?? Alerts.Reading(alert: blank)
        reading.groups = groups
        return reading
    }
}
