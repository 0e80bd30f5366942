// Parses a fit file, in which `rfmd fit` saves the churn model and the statistics that it has learnt. Only the
// structure is checked here. The caller checks the values, because the Rules module defines their ranges.

/// The parsed file. A required value is nil, or missing from `modelNumbers`, only if a problem was reported for it.
package struct FitDocument {
    package static let format = 1
    /// The keys of the model's parameters, in the order in which they are written.
    package static let modelKeys = ["r", "alpha", "a", "b", "mean_spend", "w0", "w1", "w2", "w3", "w4"]
    /// The keys of the anniversary weights. A model has all of them or none.
    package static let anniversaryKeys = ["w5", "w6", "w7"]

    package var asOf: Located<String>?
    package var customers: Int?
    package var historyDays: Int?
    package var currency: Located<String>?
    package var hasModel = false
    package var horizon: Int?
    package var modelNumbers: [String: Located<String>] = [:]
    /// The statistics by name. A value is nil if it is empty or `null`.
    package var statistics: [(name: String, value: Located<String>?)] = []
    package var statisticsLocation: FileLocation

    /// Loads `text`, or else the file at `path`, and returns the result of `convert`. All problems are reported together.
    package static func load<Result>(
        path: String, text: [UInt8]?, convert: (FitDocument, Problems) -> Result
    ) throws(SettingsProblems) -> Result {
        let text = if let text { text } else { try SettingsLoader.contents(of: path) }
        return try SettingsLoader.loadMapping(text: text, file: path, origin: .operatorFile) { root in
            convert(FitDocument(&root), root.problems)
        }
    }

    private init(_ root: inout Section) {
        statisticsLocation = root.locationOfKey("statistics")
        root.require(["format", "as_of", "customers", "history_days", "currency"])
        _ = root.checked("format") {
            $0 == "\(FitDocument.format)"
                ? nil : "this version of rfmd reads only format \(FitDocument.format): run 'rfmd fit' again"
        }
        (asOf, currency) = (root.nonEmpty("as_of"), root.nonEmpty("currency"))
        customers = root.integer("customers", in: 0...Int.max)
        historyDays = root.integer("history_days", in: 0...1_000_000)
        if var model = root.section("model") {
            hasModel = true
            model.require(["horizon"] + FitDocument.modelKeys)
            if model.names.contains(where: FitDocument.anniversaryKeys.contains) {
                model.require(FitDocument.anniversaryKeys)
            }
            horizon = model.days("horizon", in: 1...365)
            for key in FitDocument.modelKeys + FitDocument.anniversaryKeys { modelNumbers[key] = model.nonEmpty(key) }
            model.finish()
        }
        if var section = root.section("statistics") {
            for name in section.names {
                statistics.append((name, section.text(name).flatMap { $0.value == "null" ? nil : $0 }))
            }
        }
        root.finish()
    }
}

extension Section {
    fileprivate mutating func require(_ keys: [String]) {
        for key in keys where node(key) == nil { problems.add(locationOfKey(key), fullKey(key), "is required") }
    }
}
