// Describes one customer's entry on the follow-up list: why they are listed, what is at stake, and its status.
import Analysis
import Engine
import History
import Model
import Rules

package enum FollowUpReason: Equatable {
    /// The customer will leave the top rung within a week.
    case falling
    /// The index of the customer's most severe open warning.
    case warning(Int)
    /// The customer has been silent for longer than usual.
    case pastGap
    /// A user put the follow-up off, and no other reason applies.
    case callBack
    /// The customer is rising, and close to the top rung. Such customers have their own list.
    case nearTop
    /// No other reason applies. Only the call lists have such customers.
    case routine

    package static let nearTopName = "near-top"
    static let routineName = "routine-call"
    /// The names of `pastGap`, `callBack` and `nearTop`. The hyphens keep them apart from warnings such as `late`.
    static let mildNames = ["past-gap", "call-back", nearTopName]

    static func names(_ rules: Ruleset) -> [String] { ["falling"] + rules.warnings.map(\.source.name) + mildNames }

    /// Returns true if a mark with this reason records a call to a customer without a warning or a near downgrade.
    static func isMild(_ name: String) -> Bool { mildNames.contains(name) || name == routineName }

    /// Returns the reason's index in the result of `names`, or nil for `routine`.
    func index(in names: [String]) -> Int? {
        switch self {
        case .falling: 0
        case .warning(let index): 1 + index
        case .pastGap: names.count - 3
        case .callBack: names.count - 2
        case .nearTop: names.count - 1
        case .routine: nil
        }
    }
}

package struct FollowUpEntry {
    enum Status { case open, done, putOff }

    package var reason: FollowUpReason
    /// Distinguishes this occurrence of the reason from earlier ones. It is the time in milliseconds at which the
    /// warning was raised, at which the customer would leave the top rung, or otherwise of their last order.
    package var episode: Int64
    /// The customer's next downgrade on the first ladder.
    var due: (at: Int64, rung: Int)?
    /// The customer's estimated spend in 90 days at their usual rate, in minor units.
    var valueAtRisk: Int64
    var spend: YearlySpend
    /// What is at stake with a yearly buyer who is late, and so has no spend within a year. It is nil for others.
    var usualOrder: YearlySpend?
    /// The marks that apply to this entry, oldest first.
    package var marks: [CustomerMarks.Stored] = []
    var status = Status.open
    /// The day on which the customer returns to their call list. It is nil on the default follow-up list.
    var callBackDay: Int64?

    /// The mark that decides the status.
    package var mark: FollowUpMark? { marks.last?.mark }
    /// Whether the follow-up was put off until a day that has now come.
    var isCallBackDue: Bool { status == .open && !marks.isEmpty }
}

/// A customer's spend in the last year, both unweighted and weighted by their churn risk. Amounts are in minor units.
struct YearlySpend {
    static let days = RevenueAtRisk.days

    let amount: Int64
    /// The churn risk in millionths, or nil without a churn model.
    let risk: Int64?
    /// The amount times the churn risk, or nil without a churn model.
    let riskWeighted: Int64?
    /// The revenue at risk within the model's horizon, or nil without a churn model.
    let expectedLoss: Int64?

    /// `scores` supplies the churn risk and the horizon.
    init(_ amount: Int64, scores: Features?) {
        let risk = scores?.score(.churnRisk)
        (self.amount, self.risk) = (amount, risk)
        riskWeighted = risk.map { Int64((Int128(amount) * Int128($0) + 500_000) / 1_000_000) }
        expectedLoss = RevenueAtRisk.expected(yearlySpend: amount, risk: risk, horizon: scores?.score(.horizon))
    }

    /// `scores` must be the customer's features.
    init(of ordinal: Int, _ reader: CustomerReader, scores: Features) {
        var spend: Int64 = 0
        reader.forEachOrder(of: ordinal) { day, net, _ in if scores.day - day < YearlySpend.days { spend += net } }
        self.init(spend, scores: scores)
    }

    /// The value by which the follow-up list is sorted.
    var priority: Int64 { riskWeighted ?? amount }

    /// Returns the last fields of a follow-up row, omitting any that has the same name as a ladder.
    func fields(_ rules: Ruleset) -> [(name: String, amount: Int64?)] {
        let all: [(name: String, amount: Int64?)] = [("yearly_spend", amount), ("risk_weighted_spend", riskWeighted)]
        return all.filter { !rules.hasLadder(named: $0.name) }
    }
}
