// The significance test used by the alerts for rungs (customer segments) and regions. Many groups are tested at once,
// so the significance level is divided among them (the Bonferroni correction).
import Glibc

enum GroupTest {
    /// The probability that an evaluation flags at least one group when nothing has actually changed.
    static let level = 0.001
    /// The smallest relative change that is reported. In a large shop, even a trivial change is significant.
    static let minChange = 0.2
    /// The number of full days over which the alerts count orders.
    static let days: Int64 = 14

    /// A rung or a region that was tested.
    struct Finding {
        var alert: Alerts.Alert
        /// The change in the direction of the alert, in standard errors.
        var score: Double
        /// Whether the change is large enough to matter.
        var isLarge: Bool
    }

    /// Returns the probability that chance alone gives a score at least this high.
    static func chance(of score: Double) -> Double { erfc(score / 2.0.squareRoot()) / 2 }

    /// Returns the reading of the most significant finding that is unusual, with all findings as its `groups`. A
    /// finding is unusual if it is both significant and large. If none is, the reading is for `blank`, and it resolves
    /// any open alert.
    static func reading(_ findings: [Finding], blank: Alerts.Alert) -> Alerts.Reading {
        let groups = findings.sorted { $0.score > $1.score }.map { finding in
            Alerts.Reading(
                alert: finding.alert,
                isUnusual: finding.isLarge && chance(of: finding.score) * Double(findings.count) < level,
                isLarge: finding.isLarge)
        }
        var reading = groups.first(where: \.isUnusual) ?? Alerts.Reading(alert: blank)
        reading.groups = groups
        return reading
    }
}
