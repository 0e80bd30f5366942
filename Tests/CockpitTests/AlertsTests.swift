// Tests when a count is significantly above its baseline, and when the difference is just random variation.
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct AlertsTests {
    @Test(arguments: [
        (0.0, 4.0, false), (0, 5, true), (4, 9, false), (4, 10, true), (100, 129, false), (100, 130, true),
        (10_000, 10_299, false), (10_000, 10_300, true),
    ])
    func randomVariationRaisesNoAlert(baseline: Double, value: Double, isAlert: Bool) {
        #expect(Alerts.isSignificantlyHigher(value, than: baseline) == isAlert)
    }

    @Test func theBaselineIsTheMedian() {
        #expect(Alerts.median([]) == nil)
        #expect(Alerts.median([7]) == 7)
        #expect(Alerts.median([1, 900, 3]) == 3)
        #expect(Alerts.median([4, 1, 900, 2]) == 3)
    }
}
