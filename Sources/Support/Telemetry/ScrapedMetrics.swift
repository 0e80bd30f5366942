// Parses the /metrics response of a running daemon, and looks up samples by name and label.

package struct ScrapedMetrics {
    /// The samples of each metric. `label` holds the label values of a sample, joined by `/`.
    private var samples: [String: [(label: String, value: Double)]] = [:]

    package init(_ text: String) {
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            guard let space = line.lastIndex(of: " "), let value = Double(line[line.index(after: space)...]) else {
                continue
            }
            let name = line[..<space].prefix { $0 != "{" }
            // Splitting at quotes is safe, because only rfmd's own metrics are parsed, and their label values contain
            // no quotes.
            let parts = line[..<space].split(separator: "\"", omittingEmptySubsequences: false)
            let labels = stride(from: 1, to: parts.count, by: 2).map { parts[$0] }
            samples[String(name), default: []].append((labels.joined(separator: "/"), value))
        }
    }

    /// Returns the first sample of a metric, or nil if the metric is missing.
    package subscript(_ name: String) -> Double? { samples["rfmd_\(name)"]?.first?.value }

    package subscript(_ name: String, _ label: String) -> Double? {
        samples["rfmd_\(name)"]?.first { $0.label == label }?.value
    }

    /// Returns the sum over all labels, or nil if the metric is missing.
    package func sum(_ name: String) -> Double? { samples["rfmd_\(name)"].map { $0.reduce(0) { $0 + $1.value } } }

    package func maximum(_ name: String) -> Double? { samples["rfmd_\(name)"]?.map(\.value).max() }

    package func all(_ name: String) -> [(label: String, value: Double)] { samples["rfmd_\(name)"] ?? [] }

    /// Returns one of the standard `process_` metrics.
    package func process(_ name: String) -> Double? { samples["process_\(name)"]?.first?.value }

    package var version: String { String(samples["rfmd_build_info"]?.first?.label.prefix { $0 != "/" } ?? "") }

    /// All metrics by name, without the `rfmd_` prefix. Histogram buckets, `build_info` and `ready` are omitted.
    package var samplesByName: [(name: String, samples: [(label: String, value: Double)])] {
        samples.keys.sorted().filter { !$0.hasSuffix("_bucket") && $0 != "rfmd_build_info" && $0 != "rfmd_ready" }.map {
            ($0.hasPrefix("rfmd_") ? String($0.dropFirst(5)) : $0, samples[$0] ?? [])
        }
    }

    /// Formats a value as a JSON number, or as `null` if it is not finite.
    package static func text(_ value: Double) -> String {
        Int64(exactly: value).map { String($0) } ?? (value.isFinite ? "\(value)" : "null")
    }
}
