// Splits the text of a rule at its numbers, so that a user interface can show an input field for each number.

package struct RuleText: Sendable, Equatable {
    package enum Part: Sendable, Equatable {
        case text(String)
        /// A number, exactly as it is written.
        case number(String)
        /// A duration such as 90d.
        case duration(String)
    }

    /// The pieces of the rule. Joined together, they give its full text.
    package let parts: [Part]
    private let tokens: [(kind: Token.Kind, range: Range<Int>)]
    private let bytes: [UInt8]

    package static func == (one: RuleText, other: RuleText) -> Bool { one.parts == other.parts }

    /// `text` must be a valid rule.
    package init(_ text: String) {
        let bytes = Array(text.utf8)
        var (lexer, tokens): (Lexer, [(kind: Token.Kind, range: Range<Int>)]) = (Lexer(text), [])
        while let token = try? lexer.next(), token.kind != .end { tokens.append((token.kind, token.offset..<lexer.at)) }
        var (parts, at): ([Part], Int) = ([], 0)
        func piece(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
        for token in tokens {
            let part: Part
            switch token.kind {
            case .number: part = .number(piece(token.range))
            case .duration: part = .duration(piece(token.range))
            default: continue
            }
            if token.range.lowerBound > at { parts.append(.text(piece(at..<token.range.lowerBound))) }
            parts.append(part)
            at = token.range.upperBound
        }
        if at < bytes.count { parts.append(.text(piece(at..<bytes.count))) }
        (self.parts, self.tokens, self.bytes) = (parts, tokens, bytes)
    }

    /// The names that the rule uses, such as features and ladders.
    package var names: Set<String> {
        Set(
            tokens.compactMap {
                guard case .name(let name) = $0.kind else { return nil }
                return name
            })
    }

    /// A variant of the rule that matches customers who are exactly one order short of meeting it. It is nil unless the
    /// rule is a conjunction that requires a minimum number of orders.
    package var oneOrderShort: String? {
        let kinds = tokens.map(\.kind)
        if kinds.contains(.symbol("||")) || kinds.contains(.symbol("!")) { return nil }
        for place in kinds.indices {
            guard case .number(let digits) = kinds[place], let wanted = Int(digits), wanted > 1, place > 1,
                kinds[place - 1] == .symbol(">=")
            else { continue }
            let isTotal = kinds[place - 2] == .name("orders_total")
            let isWindow = place > 4 && kinds[place - 2] == .symbol(")") && kinds[place - 5] == .name("orders")
            let isAlone = place + 1 == kinds.count || kinds[place + 1] == .symbol("&&")
            guard isTotal || isWindow, isAlone else { continue }
            let (before, after) = (
                bytes[..<tokens[place - 1].range.lowerBound], bytes[tokens[place].range.upperBound...]
            )
            return String(decoding: before, as: UTF8.self) + "== \(wanted - 1)" + String(decoding: after, as: UTF8.self)
        }
        return nil
    }
}
