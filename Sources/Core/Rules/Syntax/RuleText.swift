// Splits the text of a rule at its numbers, so that a user interface can show an input field for each number.

package struct RuleText: Sendable, Equatable {
    package enum Part: Sendable, Equatable {
        case text(String)
        /// A number, exactly as it is written.
        case number(String)
        /// A duration such as 90d.
        case duration(String)
        /// The date in a comparison with `today` or an attribute, such as `2026-11-15` or `11-15`. Any quotes are
        /// excluded.
        case date(String)
        /// The second argument of `percentile`. It selects a statistic, and is not a threshold itself.
        case percentile(String)
    }

    /// The names of the fit values, which are learned from the shop's data and are the same for all customers.
    package static let fitValueNames = Parser.fitValueNames

    /// The pieces of the rule. Joined together, they give its full text.
    package let parts: [Part]
    private let tokens: [(kind: Token.Kind, range: Range<Int>)]
    private let bytes: [UInt8]

    package static func == (one: RuleText, other: RuleText) -> Bool { one.parts == other.parts }

    /// Splits `text`, which must be a valid rule.
    package init(_ text: String) {
        let bytes = Array(text.utf8)
        var (lexer, tokens): (Lexer, [(kind: Token.Kind, range: Range<Int>)]) = (Lexer(text), [])
        while let token = try? lexer.next(), token.kind != .end {
            tokens.append((token.kind, token.offset..<lexer.position))
        }
        var (parts, position): ([Part], Int) = ([], 0)
        func piece(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
        for (index, token) in tokens.enumerated() where token.range.lowerBound >= position {
            let part: Part
            var range = token.range
            if index >= 2, tokens[index - 2].kind.canBeDate, case .symbol = tokens[index - 1].kind,
                let date = RuleText.date(at: token, &lexer)
            {
                (range, part) = (date, .date(piece(date)))
            } else if case .number = token.kind {
                // Only `percentile` takes a number as its second argument. Other numbers after a comma are in a list.
                part =
                    index > 0 && tokens[index - 1].kind == .symbol(",")
                        && tokens.dropFirst(index + 1).first?.kind == .symbol(")")
                    ? .percentile(piece(range)) : .number(piece(range))
            } else if case .duration = token.kind {
                part = .duration(piece(range))
            } else {
                continue
            }
            if range.lowerBound > position { parts.append(.text(piece(position..<range.lowerBound))) }
            parts.append(part)
            position = range.upperBound
        }
        if position < bytes.count { parts.append(.text(piece(position..<bytes.count))) }
        (self.parts, self.tokens, self.bytes) = (parts, tokens, bytes)
    }

    /// Returns the range of the date that starts at `token`. The lexer splits an unquoted date into several tokens.
    private static func date(at token: (kind: Token.Kind, range: Range<Int>), _ lexer: inout Lexer) -> Range<Int>? {
        var start = token.range.lowerBound
        if case .text = token.kind { start += 1 }
        if CalendarDate(lexer.takeDate(from: start)) == nil { return nil }
        return start..<lexer.position
    }

    /// The identifiers that the rule uses, such as `recency` or the name of a segmentation.
    package var names: Set<String> {
        Set(
            tokens.compactMap {
                guard case .name(let name) = $0.kind else { return nil }
                return name
            })
    }

    /// A variant of the rule that matches customers who are exactly one order short of the minimum. Available only if
    /// the rule is a conjunction that requires a minimum number of orders.
    package var oneOrderShort: String? {
        let kinds = tokens.map(\.kind)
        if kinds.contains(.symbol("||")) || kinds.contains(.symbol("!")) { return nil }
        for index in kinds.indices {
            guard case .number(let digits) = kinds[index], let minimum = Int(digits), minimum > 1, index > 1,
                kinds[index - 1] == .symbol(">=")
            else { continue }
            let isTotal = kinds[index - 2] == .name("orders_total")
            let isWindow = index > 4 && kinds[index - 2] == .symbol(")") && kinds[index - 5] == .name("orders")
            let isAlone = index + 1 == kinds.count || kinds[index + 1] == .symbol("&&")
            guard isTotal || isWindow, isAlone else { continue }
            let (before, after) = (
                bytes[..<tokens[index - 1].range.lowerBound], bytes[tokens[index].range.upperBound...]
            )
            return String(decoding: before, as: UTF8.self) + "== \(minimum - 1)"
                + String(decoding: after, as: UTF8.self)
        }
        return nil
    }
}

extension Token.Kind {
    fileprivate var canBeDate: Bool {
        if case .name(let name) = self { name == "today" || name.hasPrefix(Parser.attributePrefix) } else { false }
    }
}
