// The text of a rule cut at its numbers, for those who show it with a field for each.

package struct RuleText: Sendable, Equatable {
    package enum Part: Sendable, Equatable {
        case text(String)
        /// Digits, as they are written.
        case number(String)
        /// Such as 90d.
        case duration(String)
    }

    /// Together they are the rule.
    package let parts: [Part]
    private let tokens: [(kind: Token.Kind, range: Range<Int>)]
    private let bytes: [UInt8]

    package static func == (one: RuleText, other: RuleText) -> Bool { one.parts == other.parts }

    /// `text` was accepted as a rule.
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

    /// Features and ladders that it asks for.
    package var names: Set<String> {
        Set(
            tokens.compactMap {
                guard case .name(let name) = $0.kind else { return nil }
                return name
            })
    }

    /// The same rule for those who have one order less than it wants, if it wants a number of orders and everything else besides; or nil.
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
