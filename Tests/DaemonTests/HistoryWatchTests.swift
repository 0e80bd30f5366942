// Tests when late orders count as a changed history.
import Codec
import Rules
import Testing

@testable import Daemon

@Suite struct HistoryWatchTests {
    private var watch = HistoryWatch()

    private mutating func hasChanged(
        at second: Int64, late: UInt64, lateAtFit: UInt64? = nil, customers: Int = 1_000, fit: Int64 = 1
    ) -> Bool {
        let newest = Fit(asOf: 0, customers: 2_000, historyDays: 400, currency: "EUR", model: nil, statistics: [:])
        let sample = HistoryWatch.Sample(
            lateOrders: late, lateOrdersAtFit: lateAtFit, customers: customers, share: 0.5, time: second * 1_000)
        return watch.hasChanged(sample, newest: FitRecord(newest, publishedAt: fit))
    }

    @Test mutating func halfAsManyLateOrdersAsCustomersAreOneChange() {
        let changes = [(0, 70), (10, 569), (20, 570), (21, 600)].map { hasChanged(at: $0, late: $1) }
        #expect(changes == [false, false, true, false])
    }

    @Test mutating func ordersThatArriveDuringARefitOutdateIt() {
        _ = hasChanged(at: 0, late: 0)
        _ = hasChanged(at: 10, late: 500)
        let isChanged = hasChanged(at: 30, late: 1_000, lateAtFit: 500, fit: 2)
        #expect(isChanged)
    }

    @Test(arguments: [(2_000, false), (2_500, true)] as [(UInt64, Bool)])
    mutating func onlyTheOrdersAfterItsBeginningOutdateAFirstFit(late: UInt64, isOutdated: Bool) {
        let isChanged = hasChanged(at: 30, late: late, lateAtFit: 2_000)
        #expect(isChanged == isOutdated)
    }

    @Test mutating func anAttemptWithoutAFitDoesNotOutdateALaterOne() {
        _ = hasChanged(at: 0, late: 0)
        _ = hasChanged(at: 10, late: 10, lateAtFit: 10)
        let isChanged = hasChanged(at: 30, late: 2_000, fit: 2)
        #expect(!isChanged)
    }

    @Test mutating func theImportThatAFitWasMadeForDoesNotOutdateIt() {
        _ = hasChanged(at: 0, late: 0, customers: 3)
        let changes = [(1, 2_000), (2, 5_000), (8, 5_000), (60, 5_500)].map { hasChanged(at: $0, late: $1) }
        #expect(changes == [false, false, false, true])
    }
}
