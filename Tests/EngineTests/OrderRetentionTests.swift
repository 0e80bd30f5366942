// Tests that orders are retained compactly for 400 days, and that retained orders never cause a new one to be refused.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct OrderRetentionTests {
    private let day = CivilTime.millisecondsPerDay

    private static func engine(bytes: Int? = nil) throws -> Engine {
        let ladder = LadderSource(
            name: "tier", rungs: [.init(name: "some", rule: "orders(90d) >= 1"), .init(name: "none", rule: nil)])
        let day = CivilTime.millisecondsPerDay
        let rules = try Ruleset(
            ladders: [ladder], warnings: [], zone: .utc, currencyExponent: 2, halfLives: [7 * day, 28 * day])
        return Engine(rules: rules, limits: StateLimits(bytes: bytes), hashKey: 7)
    }

    private func purchase(_ id: String, at time: Int64, customer: String = "c1") -> Event {
        Event(kind: .purchase, customer: customer, id: id, occurredAt: time, amount: 100)
    }

    #if SLOW_TESTS
    /// A customer's state can hold only a limited number of entries, such as orders. At that limit, the engine does not
    /// refuse new orders. Instead, it rolls up the oldest orders that no window needs, keeping only their totals.
    @Test func retainedOrdersNeverCauseARefusal() throws {
        let engine = try OrderRetentionTests.engine()
        let start: Int64 = 1_770_000_000_000
        for number in 0..<3 * Limits.entriesPerCustomer {
            // About 5,400 of these orders fall within 90 days.
            let order = purchase("o\(number)", at: start + Int64(number) * day / 60)
            #expect(order.apply(to: engine) == .accepted)
        }
        let (first, last) = ("o0", "o\(3 * Limits.entriesPerCustomer - 1)")
        let count = CustomerReader(engine).withCustomer(0) { $0.ordersTotal }
        #expect(count == Int64(3 * Limits.entriesPerCustomer))
        let now = engine.clock ?? 0
        #expect(purchase(first, at: start).apply(to: engine, at: now) == .duplicate)
        #expect(purchase(last, at: now).apply(to: engine) == .duplicate)
    }
    #endif

    /// An export can contain orders that were already rolled up, and may give only a date for each. Orders older than
    /// the rolled-up range are new.
    @Test func reimportedOrdersCountOnce() throws {
        let engine = try OrderRetentionTests.engine()
        let start: Int64 = 1_770_000_000_000
        for number in 0..<3 { purchase("o\(number)", at: start + Int64(number) * 200 * day).apply(to: engine) }
        let now = start + 700 * day
        func applyOrder(_ id: String, at time: Int64, isReimported: Bool) -> Outcome {
            var order = Event(kind: .order, customer: "c1", id: "e-\(id)", order: id, occurredAt: time, amount: 100)
            (order.isReimported, order.isBackfill) = (isReimported, !isReimported)
            return order.apply(to: engine, at: now)
        }
        #expect(applyOrder("o0", at: start - day / 2, isReimported: true) == .duplicate)
        #expect(applyOrder("o1", at: start + 200 * day, isReimported: true) == .duplicate)
        #expect(applyOrder("o2", at: start + 400 * day, isReimported: true) == .accepted)
        #expect(applyOrder("before", at: start - 2 * day, isReimported: true) == .accepted)
        #expect(applyOrder("between", at: start + 100 * day, isReimported: false) == .accepted)
        CustomerReader(engine).withCustomer(0) { #expect($0.ordersTotal == 5) }
    }

    /// An order's sum and its read delay share 64 bits, and setting one must not change the other. The read delay is
    /// the number of days from when the order was placed to when its latest record was read.
    @Test func sumAndDelayAreStoredIndependently() {
        for sum in [0, 1, -1, 123_456, -99_999, Limits.orderMinorUnits, -Limits.orderMinorUnits] {
            for delay in [0, 1, 511, 512, 4_711, Entry.maxReadDelayDays] {
                var entry = Entry(.order, key: 1, time: 1_770_000_000_000, value: 0, flags: .refunded)
                (entry.sum, entry.readDelayDays) = (sum, delay)
                #expect(
                    entry.sum == sum && entry.readDelayDays == delay && entry.flags.contains(.refunded) && entry.isValid
                )
                entry.sum = 7
                #expect(entry.sum == 7 && entry.readDelayDays == delay && entry.time == 1_770_000_000_000)
                if delay == 0 { #expect(entry.value == 7) }
            }
        }
    }

    #if SLOW_TESTS
    /// A memory budget that is large enough for 90 days of orders stays large enough when customers also have older
    /// orders.
    @Test func retainedOrdersFitABudgetSizedForTheWindows() throws {
        let customers = 3_000
        // A customer with one order in the window takes 169 bytes. The rest of the budget leaves room for the order
        // that drops out of the window and for the new order.
        let engine = try OrderRetentionTests.engine(bytes: customers * 220 + StateSize.maxGrowthPerEvent)
        let start: Int64 = 1_770_000_000_000
        for round in 0..<12 {
            for number in 0..<customers {
                let order = purchase("o\(round)", at: start + Int64(round) * 91 * day, customer: "c\(number)")
                #expect(order.apply(to: engine) == .accepted, "round \(round), customer \(number)")
            }
        }
        CustomerReader(engine).withCustomer(0) { #expect($0.ordersTotal == 12) }
    }
    #endif
}
