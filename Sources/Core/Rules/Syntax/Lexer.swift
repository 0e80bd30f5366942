// Splits the text of a rule into tokens.
import Model

struct Token {
    enum Kind: Equatable {
        case name(String)
        /// Digits with an optional fraction.
        case number(String)
        /// A duration in milliseconds.
        case duration(Int64)
        case text(String)
        case symbol(String)
        case end
    }

    var kind: Kind
    var offset: Int

    /// The token as it appears in error messages.
    var description: String {
        switch kind {
        case .name(let name): "'\(name)'"
        case .number(let digits): "'\(digits)'"
        case .duration: "a duration"
        case .text(let text): "\"\(text)\""
        case .symbol(let symbol): "'\(symbol)'"
        case .end: "the end of the rule"
        }
    }
}

struct Lexer {
    private let bytes: [UInt8]
    /// The byte offset just after the last token that was returned.
    private(set) var position = 0

    init(_ text: String) { bytes = Array(text.utf8) }

    /// The length of each duration unit in ms. A day is always 24 hours.
    static let units: [(String, Int64)] = [
        ("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000), ("w", 604_800_000),
    ]

    private static let symbols = [
        "&&", "||", "==", "!=", "<=", ">=", "<", ">", "!", "+", "-", "*", "/", "(", ")", ",", "[", "]",
    ]

    mutating func next() throws(RuleProblem) -> Token {
        skipWhitespace()
        let start = position
        guard position < bytes.count else { return Token(kind: .end, offset: start) }
        let byte = bytes[position]
        if isLetter(byte) { return Token(kind: .name(takeName()), offset: start) }
        if isDigit(byte) { return Token(kind: try number(from: start), offset: start) }
        if byte == 0x22 || byte == 0x27 { return Token(kind: .text(try quoted(by: byte)), offset: start) }
        for symbol in Lexer.symbols where bytes[position...].starts(with: symbol.utf8) {
            position += symbol.utf8.count
            return Token(kind: .symbol(symbol), offset: start)
        }
        let nonASCII = String(decoding: bytes[start...].prefix(while: { $0 >= 0x80 }), as: UTF8.self)
        let character = nonASCII.isEmpty ? String(UnicodeScalar(byte)) : String(nonASCII.prefix(1))
        if character == "=" { throw RuleProblem(offset: start, message: "'=' is not an operator: write '=='") }
        if character == "&" || character == "|" {
            throw RuleProblem(
                offset: start, message: "'\(character)' is not an operator: write '\(character)\(character)'")
        }
        throw RuleProblem(offset: start, message: "unexpected character '\(character)'")
    }

    func text(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }

    /// Rewinds to `start` and consumes the digits and hyphens there. Otherwise a date would be lexed as a subtraction.
    mutating func takeDate(from start: Int) -> String {
        position = start
        while position < bytes.count, isDigit(bytes[position]) || bytes[position] == 0x2D { position += 1 }
        return text(start..<position)
    }

    /// Skips whitespace, including the non-breaking spaces that appear in rules copied from a web page.
    private mutating func skipWhitespace() {
        while position < bytes.count {
            if [0x20, 0x09, 0x0A, 0x0D].contains(bytes[position]) {
                position += 1
            } else if bytes[position...].starts(with: "\u{A0}".utf8) {
                position += 2
            } else {
                return
            }
        }
    }

    private func isLetter(_ byte: UInt8) -> Bool {
        (byte >= 0x41 && byte <= 0x5A) || (byte >= 0x61 && byte <= 0x7A) || byte == 0x5F
    }

    private func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }

    private mutating func takeWord() -> String {
        let start = position
        while position < bytes.count, isLetter(bytes[position]) || isDigit(bytes[position]) { position += 1 }
        return String(decoding: bytes[start..<position], as: UTF8.self)
    }

    /// Consumes a word, or an attribute such as `customer.region`.
    private mutating func takeName() -> String {
        guard bytes[position...].starts(with: Parser.attributePrefix.utf8) else { return takeWord() }
        position += Parser.attributePrefix.utf8.count
        return Parser.attributePrefix + takeWord()
    }

    private mutating func number(from start: Int) throws(RuleProblem) -> Token.Kind {
        while position < bytes.count, isDigit(bytes[position]) { position += 1 }
        let integerEnd = position
        if position + 1 < bytes.count, bytes[position] == 0x2E, isDigit(bytes[position + 1]) {
            position += 1
            while position < bytes.count, isDigit(bytes[position]) { position += 1 }
        }
        let digits = String(decoding: bytes[start..<position], as: UTF8.self)
        guard position < bytes.count, isLetter(bytes[position]) else { return .number(digits) }
        let unitOffset = position
        let unit = takeWord()
        guard let scale = Lexer.units.first(where: { $0.0 == unit })?.1 else {
            throw RuleProblem(
                offset: unitOffset,
                message: "unknown time unit '\(unit)': write one of ms, s, m, h, d, w after the number")
        }
        guard integerEnd == unitOffset, let count = Int64(digits) else {
            throw RuleProblem(
                offset: start, message: "a duration must be a whole number and a unit, such as 36h",
                cause: .notWholeNumber)
        }
        let (value, overflow) = count.multipliedReportingOverflow(by: scale)
        guard !overflow, value <= Limits.literalDays * CivilTime.millisecondsPerDay else {
            throw RuleProblem(offset: start, message: "the duration is too long: the maximum is \(Limits.literalDays)d")
        }
        return .duration(value)
    }

    private mutating func quoted(by quote: UInt8) throws(RuleProblem) -> String {
        let start = position
        position += 1
        var contents: [UInt8] = []
        while position < bytes.count, bytes[position] != quote {
            if bytes[position] == 0x5C {
                guard position + 1 < bytes.count, [0x22, 0x27, 0x5C].contains(bytes[position + 1]) else {
                    throw RuleProblem(offset: position, message: "a backslash can only escape a quote or a backslash")
                }
                position += 1
            }
            contents.append(bytes[position])
            position += 1
        }
        guard position < bytes.count else {
            throw RuleProblem(offset: start, message: "the string that starts here has no closing quote")
        }
        defer { position += 1 }
        return String(decoding: contents, as: UTF8.self)
    }
}
