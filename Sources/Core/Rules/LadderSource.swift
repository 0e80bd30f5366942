// The configured definition of a ladder, before it is compiled. A ladder is a segmentation of customers, such as
// loyalty tiers. Each segment is a rung, and a customer is on the first rung whose rule holds.

/// The rungs are listed in evaluation order, which may differ from rank order. The last rung has no rule.
package struct LadderSource: Sendable, Equatable {
    package struct Rung: Sendable, Equatable {
        package var name: String
        /// The display label, by language code.
        package var labels: [String: String]
        package var rule: String?
        /// The declared rank, where 1 is the best. Either all rungs of a ladder declare one or none does.
        package var rank: Int?
        /// Whether the customers on this rung count as lost (churned), or nil if the configuration does not specify it.
        package var isLost: Bool?

        package init(
            name: String, labels: [String: String] = [:], rule: String?, rank: Int? = nil, isLost: Bool? = nil
        ) {
            (self.name, self.labels, self.rule) = (name, labels, rule)
            (self.rank, self.isLost) = (rank, isLost)
        }
    }

    package var name: String
    package var rungs: [Rung]
    /// How long a downgrade waits before it takes effect, in ms.
    package var grace: Int64
    /// The factor that loosens the thresholds of a customer's current rung before a downgrade is considered, in
    /// thousandths.
    package var margin: Int64
    /// How long an unpaid or refunded order holds back a downgrade, in ms.
    package var hold: Int64

    package static let noMargin: Int64 = 1_000
    package static let marginRange: ClosedRange<Int64> = noMargin...10_000
    /// The valid lengths of a grace period or a hold.
    package static let delayRange: ClosedRange<Int64> = 0...400 * 86_400_000

    package init(name: String, rungs: [Rung], grace: Int64 = 0, margin: Int64 = noMargin, hold: Int64 = 0) {
        (self.name, self.rungs, self.grace, self.margin, self.hold) = (name, rungs, grace, margin, hold)
    }

    /// Returns true if the customers on this rung count as lost. If no rung in the ladder sets `isLost`, rungs named
    /// `lost` or `churned` count as lost, as they did before that setting existed.
    package func isLost(_ rung: Int) -> Bool {
        if rungs.contains(where: { $0.isLost != nil }) { return rungs[rung].isLost == true }
        return rungs[rung].name == "lost" || rungs[rung].name == "churned"
    }

    /// The indexes of the rungs from best to worst. Without declared ranks, this is the evaluation order, with lost
    /// rungs moved to the end.
    package var ranking: [Int] {
        let keys = rungs.indices.map { (rungs[$0].rank ?? (isLost($0) ? 1 : 0), $0) }
        return rungs.indices.sorted { keys[$0] < keys[$1] }
    }

    /// True if the declared ranks are 1, 2, 3 and so on in any order, or if there are none.
    package var hasValidRanks: Bool {
        rungs.allSatisfy { $0.rank == nil } || rungs.map { $0.rank ?? 0 }.sorted().elementsEqual(1...rungs.count)
    }
}
