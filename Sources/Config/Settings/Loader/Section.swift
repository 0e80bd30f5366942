// Reads one YAML mapping of the configuration. Any key that the loader does not look up is reported as unknown.
import Model

/// Collects configuration problems, so that they can all be reported at once.
package final class Problems {
    /// The name of the configuration file.
    let file: String
    private var files: [(name: String, source: SourceText)]
    package private(set) var list: [SettingsProblem] = []
    /// The format files that the loader has read so far, and the secrets that it has met.
    var loaded = ConfigurationFiles()

    init(file: String, source: SourceText) {
        self.file = file
        files = [(file, source)]
    }

    /// Creates a list for callers that need only keys and messages.
    package convenience init() { self.init(file: "", source: SourceText("")) }

    /// Registers another file and returns the index that its locations use as `FileLocation.file`.
    func addFile(_ name: String, _ source: SourceText) -> Int {
        files.append((name, source))
        return files.count - 1
    }

    package func add(_ location: FileLocation, _ key: String, _ message: String) {
        add(location, key, message, cause: nil)
    }

    package func add(_ location: FileLocation, _ key: String, _ message: String, cause: RefusalCause?) {
        let (name, source) = files[files.indices.contains(location.file) ? location.file : 0]
        // For a truncated file, libyaml reports the line after the last one, which has no text to show.
        let location = source.clamped(location)
        var problem = SettingsProblem(
            file: name, location: location, key: key, message: message, snippet: source.snippet(location))
        problem.cause = cause
        list.append(problem)
    }

    package func add<Value>(at value: Located<Value>, _ message: String, cause: RefusalCause? = nil) {
        add(value.location, value.key, message, cause: cause)
    }

    /// Adds a problem that concerns the whole file.
    func add(_ message: String) {
        list.append(SettingsProblem(file: file, location: nil, key: "", message: message))
    }
}

struct Section {
    let path: String
    let location: FileLocation
    let origin: TextOrigin
    let problems: Problems
    private var pairs: [String: (location: FileLocation, value: YAMLNode)] = [:]
    private var orderedKeys: [String] = []
    /// The keys that have been looked up so far.
    private(set) var knownKeys: Set<String> = []

    /// Creates a section from a mapping. For any other kind of node, it reports a problem and creates an empty section.
    init(_ node: YAMLNode?, path: String, problems: Problems) {
        self.path = path
        self.problems = problems
        location = node?.location ?? FileLocation(line: 1, column: 1)
        origin = node?.origin ?? .verbatim
        guard let node else { return }
        guard case .mapping(let pairs) = node.content else {
            problems.add(node.location, path, "expected a mapping (key: value), found \(node.kind)")
            return
        }
        for (key, value) in pairs {
            guard case .scalar(let name, _) = key.content else {
                problems.add(key.location, path, "a key must be a string")
                continue
            }
            if self.pairs[name] != nil {
                problems.add(key.location, fullKey(name), "duplicate key")
            } else {
                self.pairs[name] = (key.location, value)
                orderedKeys.append(name)
            }
        }
    }

    func fullKey(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    /// The keys in file order, for sections in which the user chooses the keys.
    var names: [String] { orderedKeys }

    /// The keys that have a value, in file order. A key without a value is reported as a problem. This catches
    /// `{ USD: 1,08 }`, which YAML reads as `USD: 1` followed by the key `08`.
    var namesWithValue: [String] {
        orderedKeys.filter { name in
            guard case .scalar("", isPlain: true)? = pairs[name]?.value.content else { return true }
            problems.add(
                locationOfKey(name), fullKey(name),
                "has no value. Inside { }, a comma ends the previous value: write a number as 1.08, and put quotes around a string that contains a comma"
            )
            return false
        }
    }

    func locationOfKey(_ key: String) -> FileLocation { pairs[key]?.location ?? location }

    mutating func node(_ key: String) -> YAMLNode? {
        knownKeys.insert(key)
        guard let node = pairs[key]?.value, !origin.ignores(fullKey(key)) else { return nil }
        // A key with nothing after its colon selects the default.
        if case .scalar("", isPlain: true) = node.content { return nil }
        return node
    }

    /// Reports every key that was never looked up. `planned` lists the keys that are reserved for a later release.
    /// `advice` maps an unsupported key to a hint about what to use instead.
    func finish(planned: [String] = [], advice: [String: String] = [:]) {
        for name in orderedKeys where !knownKeys.contains(name) {
            if planned.contains(name) {
                problems.add(locationOfKey(name), fullKey(name), "this key is not supported yet: remove it")
                continue
            }
            if let advice = advice[name] {
                problems.add(locationOfKey(name), fullKey(name), "there is no such key: \(advice)")
                continue
            }
            let hint = Spelling.hint(name, among: knownKeys.sorted())
            problems.add(
                locationOfKey(name), fullKey(name),
                "there is no such key\(hint); valid keys: \(knownKeys.sorted().joined(separator: ", "))")
        }
    }

    mutating func section(_ key: String) -> Section? {
        node(key).map { Section($0, path: fullKey(key), problems: problems) }
    }

    mutating func items(_ key: String) -> [YAMLNode] {
        guard let node = node(key) else { return [] }
        guard case .sequence(let items) = node.content else {
            problems.add(node.location, fullKey(key), "expected a list, found \(node.kind)")
            return []
        }
        return items
    }

    /// Returns the string in a scalar node, with environment variables expanded. With `keepsUnsetVariables`, a `$name`
    /// that is not a variable is left as it is instead of being reported.
    func text(of node: YAMLNode, key: String, keepsUnsetVariables: Bool = false) -> Located<String>? {
        guard case .scalar(let raw, _) = node.content else {
            problems.add(node.location, key, "expected a string, found \(node.kind)")
            return nil
        }
        do {
            let text = try Environment.expand(raw, from: node.origin, keepsUnsetVariables: keepsUnsetVariables)
            return Located(text, location: node.location, locations: text == raw ? node.locations : [], key: key)
        } catch {
            problems.add(node.location, key, error.text)
            return nil
        }
    }

    mutating func text(_ key: String) -> Located<String>? { node(key).flatMap { text(of: $0, key: fullKey(key)) } }

    mutating func nonEmpty(_ key: String) -> Located<String>? {
        guard let text = text(key) else { return nil }
        if text.value.isEmpty {
            problems.add(at: text, "must not be empty")
            return nil
        }
        return text
    }

    /// Works like `nonEmpty`, but reports a problem at `location` if the key is missing.
    mutating func required(_ key: String, at location: FileLocation, _ message: String = "is required") -> Located<
        String
    >? {
        if node(key) != nil { return nonEmpty(key) }
        problems.add(location, fullKey(key), message)
        return nil
    }

    mutating func choice<Choice: RawRepresentable & CaseIterable>(_ key: String, _ type: Choice.Type) -> Choice?
    where Choice.RawValue == String {
        guard let text = text(key) else { return nil }
        if let choice = Choice(rawValue: text.value) { return choice }
        let all = Choice.allCases.map(\.rawValue)
        let hint = Spelling.hint(text.value, among: all)
        problems.add(at: text, "'\(text.value)' is not one of \(all.joined(separator: ", "))\(hint)")
        return nil
    }

    mutating func integer(_ key: String, in range: ClosedRange<Int>) -> Int? {
        guard let text = text(key) else { return nil }
        guard let value = Int(text.value), range.contains(value) else {
            problems.add(at: text, "expected a whole number from \(range.lowerBound) to \(range.upperBound)")
            return nil
        }
        return value
    }

    static let flags = ["true": true, "false": false, "yes": true, "no": false, "on": true, "off": false]

    mutating func flag(_ key: String) -> Bool? {
        guard let text = text(key) else { return nil }
        if let flag = Section.flags[text.value.lowercased()] { return flag }
        problems.add(at: text, "expected true or false, found '\(text.value)'")
        return nil
    }

    /// Reads a size and returns it in bytes.
    mutating func size(_ key: String, in range: ClosedRange<Int>) -> Int? {
        guard let text = text(key) else { return nil }
        guard let value = ByteSize.parse(text.value) else {
            problems.add(at: text, "expected a size such as 512MiB or 4GiB, found '\(text.value)'")
            return nil
        }
        guard range.contains(value) else {
            problems.add(
                at: text,
                "must be between \(ByteSize.text(range.lowerBound)) and \(ByteSize.text(range.upperBound))")
            return nil
        }
        return value
    }

    /// Works like `nonEmpty`, but also validates the value with `problem` and reports any message that it returns.
    mutating func checked(_ key: String, _ problem: (String) -> String?) -> Located<String>? {
        guard let text = nonEmpty(key) else { return nil }
        if let problem = problem(text.value) { problems.add(at: text, problem) }
        return text
    }

    /// Reads a duration and returns it in milliseconds.
    mutating func duration(_ key: String, in range: ClosedRange<Int64>) -> Int64? {
        text(key).flatMap { duration($0, key: fullKey(key), in: range) }
    }

    /// Reads a duration that must be a whole number of days, and returns it in days.
    mutating func days(_ key: String, in range: ClosedRange<Int>) -> Int? {
        guard let text = text(key) else { return nil }
        let day = CivilTime.millisecondsPerDay
        guard let value = Duration.parse(text.value), value % day == 0, range.contains(Int(value / day)) else {
            problems.add(at: text, "expected a whole number of days from \(range.lowerBound)d to \(range.upperBound)d")
            return nil
        }
        return Int(value / day)
    }

    func duration(_ text: Located<String>, key: String, in range: ClosedRange<Int64>) -> Int64? {
        guard let value = Duration.parse(text.value) else {
            problems.add(text.location, key, "expected a duration such as 90s, 10m, 36h or 7d, found '\(text.value)'")
            return nil
        }
        guard range.contains(value) else {
            problems.add(
                text.location, key,
                "must be between \(Duration.text(range.lowerBound)) and \(Duration.text(range.upperBound))")
            return nil
        }
        return value
    }
}

package enum ByteSize {
    private static let units: [(name: String, shift: Int)] = [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)]

    /// Parses a size such as `512MiB` into bytes. A bare number is rejected, because the user may have meant another
    /// unit.
    static func parse(_ text: String) -> Int? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        guard !digits.isEmpty, let count = Int(digits),
            let unit = units.first(where: { $0.name == text.dropFirst(digits.count) })
        else { return nil }
        let (value, overflow) = count.multipliedReportingOverflow(by: 1 << unit.shift)
        return overflow ? nil : value
    }

    package static func text(_ bytes: Int) -> String {
        let unit = units.first { bytes % (1 << $0.shift) == 0 } ?? ("B", 0)
        return "\(bytes >> unit.shift)\(unit.name)"
    }
}

enum Duration {
    private static let units: [(String, Int64)] = [
        ("w", 604_800_000), ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1),
    ]

    /// Parses a duration such as `90d`, `10m` or `500ms` into milliseconds.
    static func parse(_ text: String) -> Int64? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        guard !digits.isEmpty, let count = Int64(digits),
            let unit = units.first(where: { $0.0 == text.dropFirst(digits.count) })
        else { return nil }
        let (value, overflow) = count.multipliedReportingOverflow(by: unit.1)
        return overflow ? nil : value
    }

    static func text(_ milliseconds: Int64) -> String {
        let unit = units.first { milliseconds % $0.1 == 0 && milliseconds != 0 } ?? ("ms", 1)
        return "\(milliseconds / unit.1)\(unit.0)"
    }
}
