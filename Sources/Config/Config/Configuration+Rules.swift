// Converts the configured rules into the types that the engine compiles: scores, churn warnings, tags and ladders. A
// ladder is a segmentation of customers, and its rungs are the segments.
import Model
import Rules
import Settings

extension LadderSource {
    init(_ ladder: LadderSettings) {
        self.init(
            name: ladder.name.value,
            rungs: ladder.rungs.map {
                .init(name: $0.name, labels: $0.labels, rule: $0.when?.value, rank: $0.rank, isLost: $0.isLost)
            }, grace: ladder.grace ?? 0, margin: ladder.margin ?? LadderSource.noMargin, hold: ladder.hold ?? 0)
    }
}

extension WarningSource {
    init(_ warning: WarningSettings) {
        self.init(
            name: warning.name.value, severity: .init(rawValue: warning.severity) ?? .medium, rule: warning.when.value,
            cooldown: warning.cooldown ?? WarningSource.defaultCooldown, hold: warning.hold ?? 0,
            isOncePerSilence: warning.isOncePerSilence)
    }
}

extension TagSource {
    init(_ tag: TagSettings) { self.init(name: tag.name.value, rule: tag.when.value) }
}

extension ScoreSettings {
    /// `exponent` is the number of decimal places of the base currency.
    init(_ scores: ScoringSettings, exponent: Int, _ problems: Problems) {
        func dimension(_ written: ScoringSettings.Dimension, places: Int, below limit: Int64, _ example: String)
            -> Dimension
        {
            var dimension = Dimension(weight: Int64(written.weight))
            guard let first = written.cuts.first else { return dimension }
            let cuts = written.cuts.compactMap { try? Decimal($0.value).minorUnits(exponent: places) }
            if written.cuts.count == 4 && cuts.count == 4 && cuts == cuts.sorted() && cuts[0] >= 0 && cuts[3] < limit {
                dimension.cuts = cuts
            } else {
                problems.add(at: first, "expected four \(example)")
            }
            return dimension
        }
        self.init()
        window = scores.window ?? window
        recency = dimension(
            scores.recency, places: 0, below: ChurnModel.maxRecency,
            "ascending day counts below \(ChurnModel.maxRecency), such as [14, 30, 90, 180]")
        frequency = dimension(
            scores.frequency, places: 0, below: .max, "ascending order counts, such as [1, 2, 4, 8]")
        monetary = dimension(
            scores.monetary, places: exponent, below: .max, "ascending amounts, such as [50, 100, 250, 1000]")
        if dimensions.allSatisfy({ $0.weight == 0 }) {
            problems.add(scores.location, "scores", "at least one weight must be above 0")
        }
    }
}

extension Configuration {
    /// A built-in configuration that reads native events, uses the `adaptive` preset and has no brokers.
    package static var adaptive: Configuration {
        guard
            let configuration = try? load(
                text: Array("preset: adaptive".utf8), file: "", origin: .operatorFile, usesTopics: false)
        else {
            preconditionFailure("the built-in configuration is invalid")
        }
        return configuration
    }

    /// The churn model's configured prediction horizon in days, or nil if `rfmd fit` derives it from the data.
    package var fitHorizon: Int64? { settings.fit.horizon.map { Int64($0) } }
}
