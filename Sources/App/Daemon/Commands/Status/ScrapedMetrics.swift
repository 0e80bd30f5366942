// What a running daemon answers at /metrics, read back: figures by their names and labels.

struct ScrapedMetrics {
    /// The values of its labels with `/` between them, and the figure.
    private var samples: [String: [(label: String, value: Double)]] = [:]

    init(_ text: String) {
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            guard let space = line.lastIndex(of: " "), let value = Double(line[line.index(after: space)...]) else {
                continue
            }
            let name = line[..<space].prefix { $0 != "{" }
            // Only the daemon's own are read: a label's value has no quotes in it.
            let parts = line[..<space].split(separator: "\"", omittingEmptySubsequences: false)
            let labels = stride(from: 1, to: parts.count, by: 2).map { parts[$0] }
            samples[String(name), default: []].append((labels.joined(separator: "/"), value))
        }
    }

    /// nil if it is not there.
    subscript(_ name: String) -> Double? { samples["rfmd_\(name)"]?.first?.value }

    subscript(_ name: String, _ label: String) -> Double? {
        samples["rfmd_\(name)"]?.first { $0.label == label }?.value
    }

    /// Of all labels together; nil if there is none.
    func sum(_ name: String) -> Double? { samples["rfmd_\(name)"].map { $0.reduce(0) { $0 + $1.value } } }

    func most(_ name: String) -> Double? { samples["rfmd_\(name)"]?.map(\.value).max() }

    func all(_ name: String) -> [(label: String, value: Double)] { samples["rfmd_\(name)"] ?? [] }

    /// Those that every program has.
    func process(_ name: String) -> Double? { samples["process_\(name)"]?.first?.value }

    var version: String { String(samples["rfmd_build_info"]?.first?.label.prefix { $0 != "/" } ?? "") }

    /// Without those of a histogram's buckets and of what is a label alone; `rfmd_` is left out.
    var named: [(name: String, samples: [(label: String, value: Double)])] {
        samples.keys.sorted().filter { !$0.hasSuffix("_bucket") && $0 != "rfmd_build_info" && $0 != "rfmd_ready" }.map {
            ($0.hasPrefix("rfmd_") ? String($0.dropFirst(5)) : $0, samples[$0] ?? [])
        }
    }

    /// As JSON has numbers.
    static func text(_ value: Double) -> String {
        Int64(exactly: value).map { String($0) } ?? (value.isFinite ? "\(value)" : "null")
    }
}
