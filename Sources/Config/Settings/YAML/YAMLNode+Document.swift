// Writes a whole YAML file from its nodes. Every value reads back as it was written, but the comments are gone.

extension YAMLNode {
    private static let width = 110

    /// The text of a file whose top level is this mapping.
    var document: String { lines(indent: 0).map { "\($0)\n" }.joined() }

    /// A mapping or a list, with one entry on each line.
    private func lines(indent: Int) -> [String] {
        switch content {
        case .scalar: []
        case .sequence(let items): items.flatMap { $0.lines(after: "-", indent: indent) }
        case .mapping(let pairs): pairs.flatMap { $1.lines(after: "\($0.inline ?? ""):", indent: indent) }
        }
    }

    private func lines(after lead: String, indent: Int) -> [String] {
        let (start, margin) = (String(repeating: " ", count: indent) + lead, String(repeating: " ", count: indent + 2))
        if case .scalar(let text, _) = content {
            guard let inline else { return [start] }
            guard Self.fitsBlock(text) else { return ["\(start) \(inline)"] }
            let body = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
            return ["\(start) |"] + body.map { $0.isEmpty ? "" : margin + $0 }
        }
        if let inline, start.count + inline.count < Self.width || inline.count == 2 { return ["\(start) \(inline)"] }
        let below = lines(indent: indent + 2)
        return lead == "-" ? [start + below[0].dropFirst(start.count)] + below.dropFirst() : [start] + below
    }

    /// Whether a text of several lines, such as a query, can be written as a literal block.
    private static func fitsBlock(_ text: String) -> Bool {
        text.first?.isWhitespace == false && text.hasSuffix("\n") && text.dropLast().last?.isWhitespace == false
            && text.unicodeScalars.allSatisfy { $0 == "\n" || escaped($0) == String($0) }
    }

    /// The value on one line, or nil if it is blank or holds a blank value.
    private var inline: String? {
        func joined(_ parts: [String?]) -> String? {
            parts.contains(nil) ? nil : parts.compactMap(\.self).joined(separator: ", ")
        }
        switch content {
        case .scalar("", isPlain: true): return nil
        case .scalar(let text, let isPlain):
            // Quotes would turn a number or a flag in a webhook's body into a string.
            let isWord = text.wholeMatch(of: /[-+]?[A-Za-z0-9_.\/~][A-Za-z0-9_.\/+-]*/) != nil
            return isPlain && isWord ? text : Self.quoted(text)
        case .sequence(let items): return joined(items.map(\.inline)).map { "[\($0)]" }
        case .mapping(let pairs):
            let entries = pairs.map { key, value in value.inline.map { "\(key.inline ?? ""): \($0)" } }
            return pairs.isEmpty ? "{}" : joined(entries).map { "{ \($0) }" }
        }
    }
}
