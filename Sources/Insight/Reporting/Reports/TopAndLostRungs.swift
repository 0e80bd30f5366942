// Finds the rungs (customer segments) that reports treat specially: the top rung, and the rungs whose customers count
// as lost. A ladder is an ordered list of rungs.
import Analysis
import History
import Rules

/// The rungs of one ladder whose customers count as lost.
struct LostRungs {
    /// The ladder's index and name.
    let index: Int
    let ladder: String
    let names: [String]

    /// Selects the first ladder that has a lost rung. Returns nil if there is none.
    init?(_ rules: Ruleset) {
        guard let index = rules.lostLadder else { return nil }
        let source = rules.ladders[index].source
        (self.index, ladder) = (index, source.name)
        names = source.rungs.indices.filter(source.isLost).map { source.rungs[$0].name }
    }

    /// Returns the query for the customers who became lost during `days`.
    func arrivals(in days: DayRange) -> MovementQuery {
        MovementQuery(span: .range(days), ladder: ladder, from: .anyRung, to: names)
    }
}

/// The highest-ranked rung of the first ladder.
package struct TopRung {
    package let ladder: String
    /// The rung's index in evaluation order.
    let index: Int
    package let name: String
    let rule: String?

    /// Returns nil if there is no ladder.
    package init?(_ rules: Ruleset) {
        guard let source = rules.ladders.first?.source, let index = source.ranking.first else { return nil }
        (ladder, self.index, name, rule) = (source.name, index, source.rungs[index].name, source.rungs[index].rule)
    }
}

extension LadderSource {
    /// Returns a rung's labels for the page and the report. The presets' "Churned" would be a second word for the tier
    /// "Lost", and in Chinese the same word for other customers. Its configured label stays, as destinations receive it.
    package func displayLabels(of rung: Rung) -> [String: String] {
        let lifecycle = Presets.fourTierLadders[1].rungs
        guard rung.labels == lifecycle.last?.labels else { return rung.labels }
        if rung.rule == #"tier == "lost""# { return ["en": "Lost", "zh": "流失"] }
        return rungs.map(\.rule) == lifecycle.map(\.rule) ? ["en": "Long lost", "zh": "长期流失"] : rung.labels
    }

    /// Writes a rung's `rank` and `lost` fields. Rank 1 is the best.
    package func writeRankAndLostFlag(of rung: Int, to json: JSONWriter) {
        json.number("rank", ranking.firstIndex(of: rung).map { Int64($0 + 1) })
        json.bool("lost", isLost(rung))
    }

    /// Writes the ladder's own settings. `grace` and `hold` delay downgrades, and are in milliseconds. `margin` is a
    /// factor that loosens the thresholds for staying on a rung.
    package func writeSettings(to json: JSONWriter) {
        json.bool("ranks_declared", rungs.contains { $0.rank != nil })
        json.number("grace", grace)
        json.number("hold", hold)
        json.decimal("margin", Int128(margin), digits: 3)
    }
}
