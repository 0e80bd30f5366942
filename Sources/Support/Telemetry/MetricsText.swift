// Writes metrics in the Prometheus text exposition format (version 0.0.4).

package struct MetricsText: Sendable {
    package enum Kind: String, Sendable {
        case counter
        case gauge
    }

    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"
    package private(set) var text = ""

    package init() {}

    /// Adds a metric with one sample per label set. Writes nothing if there are no samples.
    package mutating func add(
        _ name: String, _ kind: Kind, _ help: String, _ samples: [(labels: [(String, String)], value: Double)]
    ) {
        if samples.isEmpty { return }
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
        for sample in samples {
            text += name
            if !sample.labels.isEmpty {
                let labels = sample.labels.map { "\($0.0)=\"\(MetricsText.escaped($0.1))\"" }
                text += "{\(labels.joined(separator: ","))}"
            }
            text += " \(MetricsText.number(sample.value))\n"
        }
    }

    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: Double) {
        add(name, kind, help, [(labels: [], value: value)])
    }

    /// Adds a histogram. The counts in `buckets` are not cumulative: each bucket covers the values above the previous
    /// bound, up to and including its own bound.
    package mutating func addHistogram(
        _ name: String, _ help: String, _ buckets: [(bound: Double, count: UInt64)], count: UInt64, sum: Double
    ) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) histogram\n"
        var total: UInt64 = 0
        for bucket in buckets {
            total += bucket.count
            text += "\(name)_bucket{le=\"\(MetricsText.number(bucket.bound))\"} \(total)\n"
        }
        text += "\(name)_bucket{le=\"+Inf\"} \(count)\n\(name)_sum \(MetricsText.number(sum))\n\(name)_count \(count)\n"
    }

    private static func number(_ value: Double) -> String {
        if let whole = Int64(exactly: value) { return String(whole) }
        if value.isNaN { return "NaN" }
        return value.isInfinite ? (value > 0 ? "+Inf" : "-Inf") : "\(value)"
    }

    private static func escaped(_ value: String) -> String {
        var text = ""
        for character in value.unicodeScalars {
            switch character {
            case "\\": text += "\\\\"
            case "\"": text += "\\\""
            case "\n": text += "\\n"
            default: text.unicodeScalars.append(character)
            }
        }
        return text
    }
}
