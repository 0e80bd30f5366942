// Tests published fit records, and which fit is in force for a given set of rules. A fit holds the churn model and the
// statistics that rfmd has learned from a shop's customers. A held-back fit is published but not used, because it would
// move too many customers to other segments.
import Codec
import Model
import Rules
import Testing

@testable import Worker

@Suite struct PublishedFitsTests {
    private static let (spend, orders) = ("mean(spend_total)", "mean(orders_total)")

    private func record(_ number: Int64, _ names: [String] = [spend], currency: String = "EUR", heldBack: Bool = false)
        -> FitRecord
    {
        let statistics = Dictionary(
            uniqueKeysWithValues: names.map { ($0, Optional(Decimal(coefficient: 5, scale: 0))) })
        let fit = Fit(
            asOf: 1_796_000_000_000, customers: number, historyDays: 1, currency: currency, model: nil,
            statistics: statistics)
        // Later fits get earlier publication times, so that the tests fail if fits are ordered by time instead of by
        // offset.
        return FitRecord(fit, publishedAt: fit.asOf - number, heldBackShare: heldBack ? 3_000 : nil)
    }

    private func rules(_ rule: String) throws -> VersionCompatibility.CompiledVersion {
        let version = Version(
            engineNumber: 1, ladders: [], warnings: [WarningSource(name: "w", severity: .low, rule: rule)],
            halfLives: [1_000, 2_000], zone: .utc, clockMode: .wall, maxFuture: 0,
            money: MoneyRules(currency: "EUR", exponent: 2), mappings: [])
        return (version, try version.ruleset())
    }

    private func state(_ records: [FitRecord]) -> PublishedState {
        var state = PublishedState(group: "g")
        for record in records { state.add(VersionsRecord(record)) }
        state.end = Int64(records.count)
        return state
    }

    private func published(_ records: FitRecord...) -> PublishedFits { state(records).fits }

    @Test(arguments: [false, true]) func aRecordIsReadBackOnlyIfItIsIntact(heldBack: Bool) {
        let record = record(1, heldBack: heldBack)
        let bytes = record.encoded
        #expect(bytes.withUnsafeBytes { FitRecord(encoded: $0) } == record)
        for damaged in [[2] + bytes.dropFirst(), Array(bytes.dropLast()), bytes + [0], Array(bytes.prefix(5))] {
            #expect(damaged.withUnsafeBytes { FitRecord(encoded: $0) } == nil)
        }
    }

    @Test func theLastPublishedFitThatCoversTheRulesIsInForce() throws {
        let rules = try rules("spend_total > \(Self.spend)")
        #expect(published(record(1), record(2)).inForce(for: rules) == record(2))
        #expect(published(record(1), record(2), record(1)).records == [record(1), record(2)])
        for (unusable, reason) in [(record(2, []), "lacks \(Self.spend)"), (record(2, currency: "USD"), "is in USD")] {
            let fits = published(record(1), unusable)
            #expect(fits.inForce(for: rules) == record(1))
            #expect(fits.ignored(by: rules)?.reason.hasPrefix(reason) == true)
        }
        #expect(try published(record(1)).inForce(for: self.rules("spend_total > 1")) == nil)
    }

    @Test func anUnreadableFitIsIgnoredAndReported() throws {
        let rules = try rules("spend_total > \(Self.spend)")
        var fits = published(record(1))
        fits.add(VersionsRecord(.fit(name: record(2).fit.id), [2] + record(2).encoded.dropFirst()))
        #expect(fits.inForce(for: rules) == record(1))
        #expect(fits.ignored(by: rules)?.reason.contains("a later release") == true)
    }

    @Test func aHeldBackFitWaitsUntilAnotherIsPublished() throws {
        let (rules, held) = (try rules("spend_total > \(Self.spend)"), record(2, heldBack: true))
        #expect(published(record(1), held).inForce(for: rules) == record(1))
        #expect(published(record(1), held).heldBack == held)
        #expect(published(record(1), record(1, heldBack: true)).inForce(for: rules) == record(1))
        #expect(published(record(1), held, record(2)).heldBack == nil)
    }

    @Test func newRulesNeedAFitAtLeastAsNewAsTheCurrentOne() throws {
        let (next, old, current) = (try rules("orders_total > \(Self.orders)"), record(1, [Self.orders]), record(2))
        for records in [[current], [old, current], [current, record(3, [Self.orders], heldBack: true)]] {
            #expect(
                state(records).problem(of: next, after: current.fit)?.contains("rfmd fit --extend --config") == true)
        }
        #expect(state([current, old]).problem(of: next, after: current.fit) == nil)
        #expect(state([]).problem(of: next, after: nil) == nil)
        #expect(try state([current]).problem(of: rules("spend_total > 1"), after: current.fit) == nil)
    }

    @Test func aMarkerOutdatesOnlyTheFitsThatItNames() throws {
        let (first, held, later) = (record(1), record(2, heldBack: true), record(3))
        var state = state([first, held])
        let marker = try #require(state.fits.markerOfOutdatedFits)
        state.add(VersionsRecord(later))
        state.add(try #require(VersionsRecord(key: marker.key, value: marker.value, group: "g")))
        #expect([first, held, later].map(state.fits.isOutdated) == [true, true, false])
        #expect(published().markerOfOutdatedFits == nil)
    }

    @Test func anUndoOutdatesTheFitThatItLeavesInForce() {
        let (earlier, later) = (record(100), record(1))
        var state = state([earlier])
        let period = earlier.publishedAt + 10...earlier.publishedAt + 20
        state.add(UndoneImport(period: period, offsets: 0..<1, timestamps: 0...1).record)
        #expect(state.fits.isOutdated(earlier) && !state.fits.isOutdated(later))
    }

    @Test func anExtensionKeepsEveryValueAndTheAge() throws {
        let (current, next) = (try rules("spend_total > \(Self.spend)"), try rules("orders_total > \(Self.orders)"))
        var newer = record(2, [Self.spend, Self.orders]).fit
        newer.statistics = newer.statistics.mapValues { _ in Decimal(coefficient: 9, scale: 0) }
        let fits = published(record(1))
        let extended = try #require(fits.extended(for: next.rules, after: current, now: 0) { newer })
        #expect(extended.fit.statistics.mapValues { $0?.coefficient } == [Self.spend: 5, Self.orders: 9])
        #expect(extended.publishedAt == record(1).publishedAt)
        #expect(fits.extended(for: current.rules, after: current, now: 0) { newer } == nil)
    }

    @Test func aSlowReaderCannotBringBackAnOlderFit() {
        let catalog = FitCatalog()
        catalog.updateIfNewer(state([record(1), record(2)]))
        catalog.updateIfNewer(state([record(1)]))
        #expect(catalog.current?.fits.records.first == record(2))
    }
}
