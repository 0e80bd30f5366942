// A made-up shop for the tests of `SourceWatch`, which notices that an input has stopped delivering orders.
// A test sends orders at chosen times, and then checks the watch's two outputs: the problems that it shows to the
// operator, and the control records that it sends to the shards. `ControlRecord.Kind` explains each of those.
import Codec
import Intake
import Model

final class WatchedShop {
    /// The inputs. The orders of the shop as a whole are those of `store`, and the imported ones.
    enum Input: String, CaseIterable { case store, tracker, billing }

    /// The watch's options, which a test may change at any time, as a reload does.
    var options: SourceWatch.Options {
        get { watch.options }
        set { watch.options = newValue }
    }
    private(set) var watch: SourceWatch
    /// What the watch has saved in the intake's state, and gets back after a restart.
    private var savedState: [String: String] = [:]

    /// The wall time at each start. It is later than the tests' orders, so their saved times are plausible.
    private static let startTime = utc("2030-01-01T00:00")

    init() {
        let options = SourceWatch.Options(
            topics: Input.allCases.map(\.rawValue), secondary: [Input.tracker.rawValue, Input.billing.rawValue],
            holdsActions: true)
        watch = SourceWatch(options, now: Self.startTime)
    }

    // MARK: What arrives

    /// Each order arrives at the time at which it was placed.
    func receiveOrders(at times: [Int64], from input: Input = .store) {
        for time in times { receiveOrder(placedAt: time, arrivingAt: time, from: input) }
    }

    func receiveOrder(
        _ kind: SourceMapping.Kind = .purchase, placedAt: Int64, arrivingAt: Int64, from input: Input = .store
    ) {
        watch.note(kind, at: placedAt, from: watch[input.rawValue], arrivedAt: arrivingAt)
    }

    func receiveClicks(at times: [Int64]) {
        for time in times { watch.note(.click, at: time, from: watch[Input.tracker.rawValue], arrivedAt: time) }
    }

    /// Backfill is history, and belongs to no input.
    func receiveBackfill(ordersPlacedAt times: [Int64], arrivingAt: Int64) {
        for time in times { watch.note(.order, at: time, from: nil, arrivedAt: arrivingAt) }
    }

    /// An import is backfill between two control records, which name the time of its last order.
    func importFile(ordersPlacedAt times: [Int64], at now: Int64) {
        watch.note(importMark: ControlRecord(.importBegins, time: times.last), arrivedAt: now)
        receiveBackfill(ordersPlacedAt: times, arrivingAt: now)
        watch.note(importMark: ControlRecord(.importEnds, time: times.last), arrivedAt: now)
    }

    // MARK: What the watch reports

    /// Lets the time pass until `time`, and returns what has stopped arriving, such as "no orders from store".
    func problems(at time: Int64) -> [String] {
        watch.catchUp(to: time)
        return watch.status.filter { $0.problem != nil }.map { flow in
            flow.topic == Flow.wholeShop ? "no \(flow.kind) in the whole shop" : "no \(flow.kind) from \(flow.topic)"
        }
    }

    /// Returns the control records since the last call, each as its kind and its time, if it has one.
    func takeControlRecords() -> [String] {
        exchange(&watch.announcements, with: []).map { record in
            guard let time = record.time else { return "\(record.kind)" }
            return "\(record.kind) \(CivilTime.text(time).prefix(16))"
        }
    }

    // MARK: Restarts

    /// Saves what the watch has learnt, and replaces it with a new watch that knows only the saved state.
    func restart() { watch = saveAndLoad() }

    /// Saves what the watch has learnt, and returns the watch that a restart would create now.
    func saveAndLoad() -> SourceWatch {
        for (key, value) in watch.takeRecords() { savedState[key] = value }
        return SourceWatch(options, records: savedState, now: Self.startTime)
    }

    /// Does what `rfmd resume --silence-is-real` does. It takes effect at the next start.
    func declareSilenceReal() {
        for (key, value) in watch.acceptances { savedState[key] = value }
    }
}

// MARK: Times, all in ms

extension Int {
    var minutes: Int64 { Int64(self) * 60_000 }
    var hours: Int64 { Int64(self) * 3_600_000 }
    var days: Int64 { Int64(self) * 86_400_000 }
}

/// Parses a time such as "2026-01-05T09:00".
func utc(_ text: String) -> Int64 { CivilTime.parse(text + ":00Z")! }

/// Returns `count` times that begin at `start` and lie `interval` apart.
func series(of count: Int64, from start: Int64, every interval: Int64) -> [Int64] {
    (0..<count).map { start + $0 * interval }
}

/// Returns a time every ten minutes from 09:00 to 16:50 on weekdays. The first day is Monday 5 January 2026, so two
/// weeks end on Friday 16 January, and four weeks on Friday 30 January.
func officeHours(weeks: Int64) -> [Int64] {
    let mondays = series(of: weeks, from: utc("2026-01-05T09:00"), every: 7.days)
    let weekdays = mondays.flatMap { series(of: 5, from: $0, every: 1.days) }
    return weekdays.flatMap { series(of: 48, from: $0, every: 10.minutes) }
}
