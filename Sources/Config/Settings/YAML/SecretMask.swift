// Keeps the secrets in the configuration's `destinations`, `receive`, `pull` and `heartbeat` sections, such as URLs and
// API keys, out of error messages. A typo can put a secret anywhere, so only text that is known to be harmless is
// shown.

enum SecretMask {
    /// The destination keys that take names or numbers as values.
    static let wordKeys: Set<String> = [
        "name", "kind", "id_is", "events", "types", "ladders", "rungs", "from", "to", "warnings", "causes", "digest",
        "language", "rate", "concurrency", "timeout", "queue", "start", "contact", "tags", "every", "overlap", "reread",
        "method", "from_browser",
    ]
    private static let shownKeys = wordKeys.union([
        "keyword", "certificates", "file", "credential", "path", "topic", "zone",
    ])
    private static let otherSections: Set<String> = [
        "actions", "activity", "attributes", "campaigns", "cockpit", "contact", "deliver", "dimensions", "emit_from",
        "erasure", "fit", "http", "identity", "inputs", "instance", "kafka", "ladders", "limits", "money", "outputs",
        "partitions", "playbooks", "preset", "schema_registry", "scores", "snapshots", "tags", "time", "warnings",
        "workers", "backup", "receive", "pull", "log", "heartbeat", "services",
    ]

    static func resemblesSecret(_ text: String) -> Bool { text.contains("://") || text.contains("whsec_") }

    static func resemblesKey(_ text: some StringProtocol) -> Bool {
        (1...24).contains(text.count) && text.allSatisfy { $0.isASCII && ($0.isLetter || $0 == "_" || $0 == "-") }
    }

    /// Returns the line at `index` with every potentially secret character replaced by an asterisk, or nil if the line
    /// is outside those sections. This works on the raw text, because the file may not be valid YAML.
    static func masked(_ lines: [[Unicode.Scalar]], at index: Int) -> [Unicode.Scalar]? {
        var (start, isMisplaced) = (index, false)
        while true {
            let text = String(String.UnicodeScalarView(lines[start].prefix { $0 != "#" }))
            // Users sometimes name this section `webhooks` or `alerts` by mistake.
            if text.contains("destination") && text.contains(/(^|[\s{,"'])destinations?["']?\s*:/) { break }
            if text.hasPrefix("webhooks:") || text.hasPrefix("alerts:") { break }
            if text.contains("heartbeat") && text.contains(/(^|[\s{,"'])heartbeat["']?\s*:/) { break }
            if text.contains("rec") && text.contains(/(^|[\s{,"'])rec(ei|ie)ver?["']?\s*:/) { break }
            if text.contains("pull") && text.contains(/(^|[\s{,"'])pulls?["']?\s*:/) { break }
            if start == 0 { return nil }
            if !isMisplaced && startsSection(lines[start]) {
                guard holdsDestination(lines[start...]) else { return nil }
                isMisplaced = true
            }
            start -= 1
        }
        var isUnderShownKey = false
        for line in lines[start..<index] { _ = masked(line, &isUnderShownKey) }
        return masked(lines[index], &isUnderShownKey)
    }

    private static func startsSection(_ line: [Unicode.Scalar]) -> Bool {
        otherSections.contains(String(String.UnicodeScalarView(line.prefix { $0 != ":" })))
    }

    /// Returns whether the section that starts with the first of `lines` has a key under which destinations keep a
    /// secret. That happens if a destination was pasted at the end of the file, or if one of its keys, such as `tags`,
    /// lost its indentation and now looks like a section. The schema registry has a `url` of its own.
    private static func holdsDestination(_ lines: ArraySlice<[Unicode.Scalar]>) -> Bool {
        if lines.first?.starts(with: "schema_registry:".unicodeScalars) == true { return false }
        let section = lines.prefix(1) + lines.dropFirst().prefix { !startsSection($0) }
        return section.contains { line in
            String(String.UnicodeScalarView(line)).contains(
                /(^|[\s{,"'])(url|secrets?|key|site_id|proxy|headers)["']?\s*:/)
        }
    }

    /// Masks one line. Keys stay visible. After a key in `shownKeys`, so does the first word of the value, or each item
    /// if the value is a list.
    private static func masked(_ line: [Unicode.Scalar], _ isUnderShownKey: inout Bool) -> [Unicode.Scalar] {
        let separators = Set(" \t,[]{}".unicodeScalars)
        var (result, position, expectsValue, isInList) = (line, 0, false, false)
        while position < line.count {
            let end = line[position...].firstIndex(where: separators.contains) ?? line.count
            if end == position {
                if line[position] == "[" || line[position] == "]" { isInList = line[position] == "[" }
                if line[position] == "," { expectsValue = isInList }
                position += 1
                continue
            }
            let word = String(String.UnicodeScalarView(line[position..<end]))
            if word.hasSuffix(":") && resemblesKey(word.dropLast()) {
                (isUnderShownKey, isInList) = (shownKeys.contains(String(word.dropLast())), false)
                expectsValue = true
            } else if word == "-" {
                expectsValue = true
            } else {
                if !expectsValue || !isUnderShownKey || word.contains(":") || resemblesSecret(word) {
                    result.replaceSubrange(position..<end, with: repeatElement("*", count: end - position))
                }
                expectsValue = false
            }
            position = end
        }
        return result
    }
}

extension YAMLNode {
    /// Reports and removes mapping entries that may contain a misplaced secret, because the usual error messages would
    /// quote it. A missing space, colon or comma can turn a secret into a key, or into part of another value.
    func withoutStraySecrets(path: String, _ problems: Problems) -> YAMLNode {
        guard case .mapping(let pairs) = content else { return self }
        let kept = pairs.filter { key, value in
            guard case .scalar(let name, _) = key.content else { return true }
            // Inside { }, YAML reads the part of a secret that follows a comma as a key without a value. Treat such a
            // key as a secret if it is longer than any real key.
            var isBare = false
            if case .scalar("", isPlain: true) = value.content { isBare = name.count > 12 }
            if isBare || !SecretMask.resemblesKey(name) {
                problems.add(
                    key.location, path,
                    "expected 'key: value' with a space after the colon. Inside { }, put quotes around a value that contains a comma"
                )
                return false
            }
            guard SecretMask.wordKeys.contains(name), let stray = value.strayTextLocation else { return true }
            problems.add(stray, "\(path).\(name)", "expected a name or a number: is a comma or a colon missing?")
            return false
        }
        return YAMLNode(content: .mapping(kept), location: location, origin: origin)
    }

    /// The location of the first suspicious text in this value: a URL, a signing secret or several unquoted words.
    private var strayTextLocation: FileLocation? {
        switch content {
        case .scalar(let text, let isPlain):
            let hasWords = isPlain && !text.hasPrefix("$") && text.contains { $0.isWhitespace || $0 == ":" }
            return hasWords || SecretMask.resemblesSecret(text) ? location : nil
        case .sequence(let items): return items.lazy.compactMap(\.strayTextLocation).first
        case .mapping: return nil
        }
    }
}
