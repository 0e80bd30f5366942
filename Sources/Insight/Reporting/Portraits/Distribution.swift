// Counts customers by the value of one attribute, and groups the values into a few bars for the report that breaks
// customers down by their attributes (the portraits report).
import Model
import Rules

struct Distribution: Mergeable {
    /// A group of customers, and the rule that selects them.
    struct Bar {
        enum Label {
            case text([UInt8])
            case flag(Bool)
            /// A range that includes `from` and excludes `to`. Both are fixed-point numbers with `digits` decimal
            /// places.
            case band(from: Int64, to: Int64?, digits: Int)
        }

        var label: Label?
        var customers: Int
        var condition: String
    }

    let attribute: PortraitSchema.Attribute
    private let field: Int
    private var texts = TextTable(emptyRow: 0)
    /// Customer counts, keyed by flag value (0 or 1), whole years since a date, or rounded number.
    private var buckets: [Int64: Int] = [:]
    private var known = 0

    private static let (maxTexts, maxNumberBands) = (12, 8)
    /// The rule for the "other" bar lists all the values shown, and this is the maximum size of that list. The limit
    /// leaves half of the maximum rule length for the request's filter.
    private static let maxListBytes = Limits.expressionBytes / 2
    /// The lower bound of each band for birth dates, in years.
    private static let ageBands: [Int64] = [0, 18, 25, 35, 45, 55, 65]
    /// The lower bound of each band for more recent dates, such as a registration date, in years.
    private static let recentBands: [Int64] = [0, 1, 2, 3, 5, 10]

    init(_ schema: PortraitSchema, field: Int) { (attribute, self.field) = (schema.attributes[field], field) }

    mutating func count(_ portrait: Portrait) {
        guard let value = portrait.attribute(field) else { return }
        known += 1
        switch attribute.type {
        case .text: texts.update(code: UInt32(value), portrait) { $0 += 1 }
        case .date: if let years = portrait.years(since: field) { buckets[years, default: 0] += 1 }
        case .number: buckets[Distribution.roundedDown(value), default: 0] += 1
        case .flag, .consent: buckets[value == 0 ? 0 : 1, default: 0] += 1
        case .contact: preconditionFailure("a contact has no distribution")
        }
    }

    mutating func add(_ other: Distribution) {
        texts.add(other.texts)
        buckets.merge(other.buckets, uniquingKeysWith: +)
        known += other.known
    }

    /// Rounds down to two significant digits, which bounds the number of buckets and gives the bands round edges.
    private static func roundedDown(_ value: Int64) -> Int64 {
        var step: Int64 = 1
        while abs(value) / step >= 100 { step *= 10 }
        return CivilTime.floorDivide(value, step) * step
    }

    // MARK: Reading

    private var name: String { "customer.\(attribute.name)" }

    /// The number of distinct values of a text attribute.
    var distinctTexts: Int? { attribute.type == .text ? texts.entries.count : nil }

    /// Splits `total` customers into the bars shown, an "other" bar for the remaining values, and an "unknown" bar for
    /// customers with no value.
    func bars(total: Int) -> (values: [Bar], other: Bar?, unknown: Bar) {
        var values: [Bar] = []
        // A rule that selects the customers in `values`. It is set only if those bars may not cover every value.
        var shown: String?
        switch attribute.type {
        case .text, .contact:
            var list = ""
            for (text, customers) in texts.top(Distribution.maxTexts, by: { $0 }) {
                let longer = list + (list.isEmpty ? "" : ", ") + RuleExpression.literal(text)
                if longer.utf8.count > Distribution.maxListBytes { break }
                list = longer
                values.append(
                    Bar(label: .text(text), customers: customers, condition: RuleExpression.has(attribute.name, text)))
            }
            shown = "\(name) in [\(list)]"
        case .date:
            let areAges = attribute.name == "born" || 2 * customers(from: Distribution.ageBands[1], to: nil) >= known
            let edges = areAges ? Distribution.ageBands : Distribution.recentBands
            values = bands(edges, of: "years(\(name))", digits: 0)
            shown = "years(\(name)) >= 0"
        case .number: values = bands(numberEdges, of: name, digits: 6)
        case .flag, .consent:
            values = [true, false].map {
                Bar(label: .flag($0), customers: buckets[$0 ? 1 : 0] ?? 0, condition: "\(name) == \($0)")
            }
        }
        let rest = values.reduce(known) { $0 - $1.customers }
        let other = rest == 0 ? nil : shown.map { Bar(customers: rest, condition: "has(\(name)) && !(\($0))") }
        return (values, other, Bar(customers: total - known, condition: "!has(\(name))"))
    }

    private func customers(from: Int64, to: Int64?) -> Int {
        buckets.reduce(0) { $1.key >= from && $1.key < to ?? .max ? $0 + $1.value : $0 }
    }

    /// The lower bound of each band. The bands hold equal numbers of customers, as closely as the buckets allow.
    private var numberEdges: [Int64] {
        let sorted = buckets.sorted { $0.key < $1.key }
        if sorted.count <= Distribution.maxNumberBands { return sorted.map(\.key) }
        var (edges, inBand, remaining) = ([Int64](), 0, known)
        for (bucket, count) in sorted {
            // A band is full once it holds its share of the customers who are not in an earlier band.
            if edges.isEmpty || inBand * (Distribution.maxNumberBands - edges.count + 1) >= remaining {
                edges.append(bucket)
                (remaining, inBand) = (remaining - inBand, 0)
            }
            inBand += count
        }
        return edges
    }

    private func bands(_ edges: [Int64], of expression: String, digits: Int) -> [Bar] {
        func literal(_ edge: Int64) -> String { JSONWriter.decimal(Int128(edge), digits: digits) }
        return edges.enumerated().map { index, from in
            let to = index + 1 < edges.count ? edges[index + 1] : nil
            let upperLimit = to.map { " && \(expression) < \(literal($0))" } ?? ""
            return Bar(
                label: .band(from: from, to: to, digits: digits), customers: customers(from: from, to: to),
                condition: "\(expression) >= \(literal(from))\(upperLimit)")
        }
    }
}
