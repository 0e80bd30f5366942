// Helpers for testing fits and grace periods. A fit holds the churn model and the statistics that rfmd has learned from
// a shop's customers. A ladder is an ordered list of customer segments, which are called rungs. A grace period delays a
// move to a worse rung. In these tests, everything happens at midnight UTC on a numbered day.
import Engine
import Model
import Rules

/// Returns the start of a day, counted from 1 January 2026.
func time(ofDay day: Int64) -> Int64 { (20_454 + day) * CivilTime.millisecondsPerDay }

extension Fit {
    /// Returns a fit whose churn model was learned from the public CDNOW data set, as of the end of 1 January 1998.
    /// `meanSpend` is the mean of `spend_total` in major units.
    static func reference(intercept: Double = 0.583, meanSpend: Int64 = 100) -> Fit {
        let model = ChurnModel(
            horizon: 90, r: 0.6054, alpha: 56.41, a: 0.6387, b: 1.176, meanSpend: 36.587, intercept: intercept,
            weights: [0.622, 0.229, -0.521, -0.257])
        return Fit(
            asOf: 0, customers: 1_000, historyDays: 365, currency: "EUR", model: model,
            statistics: ["mean(spend_total)": Decimal(coefficient: meanSpend, scale: 0)])
    }
}

extension LadderSource {
    /// Creates a ladder from pairs of rung names and rules. The grace period is in days.
    init(_ name: String, _ rungs: KeyValuePairs<String, String?>, grace: Int64 = 0, margin: Int64 = noMargin) {
        self.init(
            name: name, rungs: rungs.map { Rung(name: $0.key, rule: $0.value) },
            grace: grace * CivilTime.millisecondsPerDay, margin: margin)
    }
}

extension Ruleset {
    /// Creates a ruleset from ladders and from pairs of warning names and rules. Cooldowns last a day.
    convenience init(
        _ ladders: [LadderSource] = [], warnings: KeyValuePairs<String, String> = [:], zone: ZoneTable = .utc,
        scores: ScoreSettings? = nil, fit: Fit? = nil
    ) throws {
        let day = CivilTime.millisecondsPerDay
        try self.init(
            ladders: ladders,
            warnings: warnings.map { WarningSource(name: $0.key, severity: .low, rule: $0.value, cooldown: day) },
            zone: zone, currencyExponent: 2, halfLives: [7 * day, 28 * day], scores: scores, fit: fit)
    }
}

extension CustomerReader {
    /// Returns the given score for the first customer.
    func score(_ score: Score) -> Int64? { withCustomer(0) { $0.scores[Int(score.rawValue)] } }
}

/// Each of these methods returns the changes that it caused, such as `day 30, deadline: tier gold -> basic`.
extension Engine {
    /// Applies a purchase of `amount` major units. The id defaults to `o` followed by the day number.
    @discardableResult
    func buy(_ amount: Int64, on day: Int64, id: String? = nil) throws -> [String] {
        Event(
            kind: .purchase, customer: "c", id: id ?? "o\(day)", occurredAt: time(ofDay: day), amount: amount * 100
        ).apply(to: self)
        return try advance(to: day)
    }

    /// Advances the clock to `day`, and then installs `rules`.
    @discardableResult
    func install(_ rules: Ruleset, on day: Int64) throws -> [String] {
        let earlier = try advance(to: day)
        try check(rules)
        install(rules, limits: limits)
        return try earlier + advance(to: day)
    }

    @discardableResult
    func advance(to day: Int64) throws -> [String] {
        repeat { finishSlice(advancingTo: time(ofDay: day)) } while !isSettled
        return try takeChanges().map {
            "day \(($0.decidedAt - time(ofDay: 0)) / CivilTime.millisecondsPerDay), \($0.cause): \($0.summary)"
        }
    }
}
