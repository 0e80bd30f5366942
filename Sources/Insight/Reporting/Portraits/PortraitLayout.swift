// Resolves the parameters of the portraits report against the rules: what is counted, and over how many days. The
// report breaks customers down by their attributes, their tags and the dimensions of their orders, such as category.
import Model
import Rules

package struct PortraitLayout: Sendable, Equatable {
    /// The request parameters that shape the report, apart from those that select its customers.
    package static let parameters = ["days", "ladder", "dimension", "region", "period", "compare"]

    let schema: PortraitSchema
    let tags: [String]
    let currencyExponent: Int
    /// The length of the order window, in days. The window ends today.
    let days: Int64
    /// The index of the ladder (segmentation) on one axis of the report's heat map.
    let ladder: Int?
    let ladderSource: LadderSource?
    /// The index of the dimension on the heat map's other axis, if the request has chosen one.
    let dimension: Int?
    /// The field index of the attribute that defines the regions to compare.
    let region: Int?

    init(_ parameters: [String: String], _ rules: Ruleset, shop: CustomerAggregates) throws(Problem) {
        let schema = rules.schema
        (self.schema, tags, currencyExponent) = (schema, rules.tags.map(\.source.name), rules.currencyExponent)
        let daysText = parameters["days"].flatMap { $0.isEmpty ? nil : $0 } ?? "365"
        guard let days = Int(daysText), (1...rules.retentionDays).contains(days) else {
            throw .invalidParameter("days", daysText, "expected a number from 1 to \(rules.retentionDays)")
        }
        self.days = Int64(days)

        func chosenIndex(_ parameter: String, among names: [String], _ noun: String) throws(Problem) -> Int? {
            guard let name = parameters[parameter], !name.isEmpty else { return nil }
            if let index = names.firstIndex(of: name) { return index }
            let hint = names.isEmpty ? "no \(noun) is configured" : "expected one of \(names.joined(separator: ", "))"
            throw .invalidParameter(parameter, name, hint)
        }
        ladder =
            try chosenIndex("ladder", among: rules.ladders.map(\.source.name), "ladder") ?? rules.ladders.indices.first
        ladderSource = ladder.map { rules.ladders[$0].source }
        dimension = try chosenIndex("dimension", among: schema.dimensions, "dimension")
        let texts = schema.fields(of: .text)
        let region = try chosenIndex("region", among: texts.map { schema.attributes[$0].name }, "text attribute")
        let usual = shop.rules.schema == schema ? shop.regionField : schema.regionFields.first
        self.region = region.map { texts[$0] } ?? usual ?? texts.first
    }
}

extension PortraitSchema {
    /// The field indexes of the text attributes named `region`, `country` and `city`, in that order of preference.
    var regionFields: [Int] {
        ["region", "country", "city"].compactMap { attributes.firstIndex(of: Attribute($0, .text)) }
    }
}
