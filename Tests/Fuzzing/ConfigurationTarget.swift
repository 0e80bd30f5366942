// Fuzzes the configuration loader. An accepted configuration must yield a usable rules version that survives encoding
// and decoding. For a rejected configuration, every reported location must lie within the file. A rules version holds
// the settings that determine rfmd's decisions.
import Codec
import Config
import Model
import Settings

extension FuzzTarget {
    static let configuration = FuzzTarget(
        "configuration",
        tokens: [
            "kafka: { bootstrap: \"localhost:9092\" }\n", "inputs:\n", "  - { topic: shop.events }\n", "topic:",
            "format:", "mapped",
            "cloudevents", "segment", "debezium", "kind:", "fields:", "at:", "value:", "unit:", "ms", "/a~1b", "/",
            "~2",
            "same_order: add", "click_dedup: 10m", "time:", "zone:", "clock: event", "max_future:", "money:",
            "currency:",
            "rates:", "USD:", "\"7.10\"", "preset: none", "ladders:", "name:", "rungs:", "when:", "label:", "warnings:",
            "severity: high", "cooldown: 7d", "recency >= 90", "activity:", "half_lives: [7d, 28d]", "outputs:",
            "topics:",
            "snapshots:", "folder:", "every:", "keep:", "workers: 2", "emit_from: earliest", "instance:", "properties:",
            "${HOME:-x}", "$$", "|\n", ">-\n", "\u{FEFF}", "\u{85}", "\u{2028}", "- ", ": ", "\n", "  ", "\"", "'",
            "&a", "*a",
            "!!str", "---\n", "...\n", "# ", "%YAML 1.1\n",
        ],
        check: { bytes throws(Finding) in try ConfigurationCheck([UInt8](bytes)).run() })
}

struct ConfigurationCheck {
    private let bytes: [UInt8]
    /// The length of each line, in Unicode scalars.
    private let lineLengths: [Int]

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        let text = String(
            decoding: bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? bytes.dropFirst(3) : bytes[...], as: UTF8.self)
        var lineLengths = [0]
        var last: Unicode.Scalar?
        for scalar in text.unicodeScalars {
            // These are the line breaks of YAML 1.1 (b-break). A carriage return followed by a line feed counts as one.
            let isLineBreak = ["\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"].contains(scalar)
            if isLineBreak {
                if !(scalar == "\n" && last == "\r") { lineLengths.append(0) }
            } else {
                lineLengths[lineLengths.count - 1] += 1
            }
            last = scalar
        }
        self.lineLengths = lineLengths
    }

    func run() throws(Finding) {
        let configuration: Configuration
        do throws(SettingsProblems) {
            configuration = try Configuration.load(
                text: bytes, file: "rfmd.yaml", origin: .operatorFile, usesTopics: false)
        } catch {
            return try check(error)
        }
        try VersionCheck.checkUsable(configuration.version)
        let reloaded: Configuration
        do throws(SettingsProblems) {
            reloaded = try Configuration.load(text: bytes, file: "rfmd.yaml", origin: .operatorFile, usesTopics: false)
        } catch { throw Finding("rejected on the second load: \(error)") }
        try Finding.require(
            reloaded.version == configuration.version, "the second load gives a different rules version")
    }

    /// Loads the fixed rules of another target.
    static func loaded(_ rules: String) -> Configuration {
        let text = Array("kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n\(rules)".utf8)
        do {
            return try Configuration.load(text: text, file: "rfmd.yaml", origin: .operatorFile, usesTopics: false)
        } catch {
            preconditionFailure("the configuration is rejected: \(error)")
        }
    }

    func check(_ error: SettingsProblems) throws(Finding) {
        try Finding.require(!error.problems.isEmpty, "rejected without a reported problem")
        for problem in error.problems { try check(problem) }
    }

    private func check(_ problem: SettingsProblem) throws(Finding) {
        try Finding.require(!problem.message.isEmpty, "a problem without a message")
        if let location = problem.location {
            try Finding.require(
                (1...lineLengths.count).contains(location.line)
                    && (1...lineLengths[location.line - 1] + 1).contains(location.column),
                "\(location) is outside the file: \(problem.description)")
        }
        for scalar in problem.description.unicodeScalars where scalar != "\n" && scalar != "\t" {
            try Finding.require(
                !scalar.isTerminalControl, "\\u{\(String(scalar.value, radix: 16))} is printed unescaped")
        }
        // A problem is printed as one line, optionally followed by the source line and a caret.
        let printed = problem.description.unicodeScalars.filter { $0 == "\n" }.count
        try Finding.require(
            printed == 0 || printed == 2, "expected 1 or 3 lines, but got \(printed + 1): \(problem.description)")
    }
}
