// Parses the expressions that read a customer's portrait, which is their profile: attributes such as `customer.region`,
// tags, clicks by action, and order dimensions such as `category` (docs/rules/portraits.md).
import Model

extension Parser {
    /// The functions that `parsePortraitExpression` accepts in every rule.
    static let portraitFunctions = ["has", "years", "top", "clicks", "since", "anniversary", "ordered_since"]
    /// A stalled batch or a phone's fast clock can stamp a click this much later than the order that it led to, in ms.
    private static let clickLeeway: Int64 = 600_000
    static let attributePrefix = "customer."

    /// Parses an attribute or a portrait function call. Returns nil if `name` is neither an attribute nor such a
    /// function.
    mutating func parsePortraitExpression(_ name: String, offset: Int) throws(RuleProblem) -> Int32? {
        if name.hasPrefix(Parser.attributePrefix) { return try parseAttribute(name, offset: offset) }
        guard Parser.portraitFunctions.contains(name) || name == "tagged" && scope.decided != nil else { return nil }
        let usage =
            switch name {
            case "has": "has(customer.region)"
            case "years": "years(customer.born)"
            case "top": "top(category, 90d)"
            case "clicks": "clicks(7d, \"cart\")"
            case "since", "ordered_since": "\(name)(\"cart\")"
            case "anniversary": "anniversary(customer.born) or anniversary(customer.born, 7d, 3d)"
            default: "tagged(\"night_owl\")"
            }
        let misuse = RuleProblem(
            offset: token.offset,
            message: "'\(name)' has missing or invalid arguments: expected something like \(usage)")
        guard try consume("(") else { throw misuse }
        let node = try parseArguments(of: name, offset: offset, misuse)
        try expectClosing(of: misuse.offset)
        return node
    }

    private mutating func parseArguments(of function: String, offset: Int, _ misuse: RuleProblem) throws(RuleProblem)
        -> Int32
    {
        switch function {
        case "has", "years", "anniversary":
            guard case .name(let name) = token.kind, name.hasPrefix(Parser.attributePrefix) else { throw misuse }
            let (field, type) = try attribute(name, offset: token.offset)
            if function != "has" && type != .date {
                throw RuleProblem(
                    offset: token.offset, message: "'\(function)' needs a date, but \(name) is a \(type) attribute")
            }
            try advance()
            if function == "anniversary" {
                let days = Anniversary(daysBefore: try parseDaysAround(misuse), daysAfter: try parseDaysAround(misuse))
                return try term(.test(.anniversary(field, days)), hasTimer: true, offset: offset)
            }
            return function == "has"
                ? try term(.test(.has(field)), offset: offset)
                : try term(.number(.years(field)), bits: (14, 0), hasTimer: true, offset: offset)
        case "top":
            guard case .name(let name) = token.kind else { throw misuse }
            let dimension = try takeName(name, among: scope.schema.dimensions, "dimension")
            guard try consume(","), case .duration(let milliseconds) = token.kind else { throw misuse }
            let window = try windowIndex(milliseconds, offset: token.offset)
            try advance()
            let top = PortraitTerm.Text.top(dimension: dimension, days: milliseconds / CivilTime.millisecondsPerDay)
            return try term(.text(top), windows: 1 << UInt32(window), offset: offset)
        case "clicks":
            guard case .duration(let milliseconds) = token.kind else { throw misuse }
            let (days, rest) = milliseconds.quotientAndRemainder(dividingBy: CivilTime.millisecondsPerDay)
            guard rest == 0, (1...Limits.actionDays).contains(days) else {
                throw RuleProblem(
                    offset: token.offset,
                    message: "a click window must be a whole number of days, from 1d to \(Limits.actionDays)d",
                    cause: .invalidWindow(maxDays: Int(Limits.actionDays)))
            }
            try advance()
            guard try consume(","), case .text(let name) = token.kind else { throw misuse }
            let action = try takeName(name, among: scope.schema.actions, "action")
            reads.actions = true
            return try term(.number(.clicks(action: action, days: days)), bits: (48, 0), hasTimer: true, offset: offset)
        case "since", "ordered_since":
            guard case .text(let name) = token.kind else { throw misuse }
            let action = try takeName(name, among: scope.schema.actions, "action")
            try recordPortraitRead(offset: offset)
            reads.actions = true
            if function == "ordered_since" {
                reads.orderedSince = true
                let leeway = scope.edition >= .sixth ? Parser.clickLeeway : 0
                return try term(.test(.orderedSince(action: action, leeway: leeway)), offset: offset)
            }
            let node = try feature(.sinceAction, window: nil, offset: offset)
            nodes[Int(node)].index = Int32(action)
            return node
        default:
            guard case .text(let name) = token.kind else { throw misuse }
            let tag = try takeName(name, among: scope.decided?.tags ?? [], "tag")
            reads.tags |= 1 << tag
            return try term(.test(.tagged(tag)), offset: offset)
        }
    }

    /// Parses an optional argument of `anniversary`. Returns 0 if it is left out.
    private mutating func parseDaysAround(_ misuse: RuleProblem) throws(RuleProblem) -> Int64 {
        guard try consume(",") else { return 0 }
        guard case .duration(let milliseconds) = token.kind else { throw misuse }
        let (days, rest) = milliseconds.quotientAndRemainder(dividingBy: CivilTime.millisecondsPerDay)
        guard rest == 0, days <= Anniversary.maxDays else {
            throw RuleProblem(
                offset: token.offset, message: "expected a whole number of days, from 0d to \(Anniversary.maxDays)d")
        }
        try advance()
        return days
    }

    private mutating func parseAttribute(_ name: String, offset: Int) throws(RuleProblem) -> Int32 {
        let (field, type) = try attribute(name, offset: offset)
        switch type {
        case .text, .contact: return try term(.text(.attribute(field)), offset: offset)
        case .number:
            return try term(
                .number(.attribute(field, scale: PortraitValue.numberScale)), bits: (60, 20), offset: offset)
        case .flag, .consent: return try term(.test(.flag(field, true)), offset: offset)
        case .date:
            throw RuleProblem(
                offset: offset,
                message: "\(name) is a date: write years(\(name)), or use a comparison such as \(name) >= 2025-01-01")
        }
    }

    /// Parses a comparison between a date, flag or consent attribute and a literal. Returns nil if the next token is
    /// anything else. A flag on its own is a complete condition.
    mutating func parseAttributeComparison() throws(RuleProblem) -> Int32? {
        guard case .name(let name) = token.kind, name.hasPrefix(Parser.attributePrefix) else { return nil }
        let start = token.offset
        let (field, type) = try attribute(name, offset: start)
        guard [.date, .flag, .consent].contains(type) else { return nil }
        try advance()
        guard case .symbol(let symbol) = token.kind, let comparison = Parser.operators[symbol] else {
            return try parseAttribute(name, offset: start)
        }
        let offset = token.offset
        try advance()
        if type == .date {
            let dateOffset = token.offset
            let text = if case .text(let quoted) = token.kind { quoted } else { lexer.takeDate(from: dateOffset) }
            guard let date = CalendarDate(text), !date.isYearly else {
                throw RuleProblem(
                    offset: dateOffset,
                    message: "expected a date such as 2025-01-01; for a day in every year, write anniversary(\(name))")
            }
            try advance()
            let value = try term(.number(.attribute(field, scale: 1)), bits: (27, 0), offset: start)
            return try compare(
                comparison, value, constant(date.digits, .number, offset: dateOffset), symbol: symbol, offset: offset)
        }
        guard comparison == .equal || comparison == .notEqual, [.name("true"), .name("false")].contains(token.kind)
        else {
            throw RuleProblem(offset: offset, message: "\(name) is a \(type): write \(name), or \(name) == false")
        }
        let expected = (token.kind == .name("true")) == (comparison == .equal)
        try advance()
        return try term(.test(.flag(field, expected)), offset: start)
    }

    /// Parses the list after `in`. The left operand must be a ladder (a segmentation, such as `tier`) or a string from
    /// the portrait.
    mutating func parseMembership(of left: Int32) throws(RuleProblem) -> Int32 {
        let (offset, subject) = (token.offset, nodes[Int(left)])
        guard subject.type == .text, subject.kind != .constant else {
            throw RuleProblem(
                offset: offset, message: "'in' needs a text attribute, top(…) or a ladder, as in tier in [\"high\"]")
        }
        let texts = try parseTextList()
        if let text = subject.portraitText {
            let test = PortraitTerm.Test.isAmong(text, texts.map { Array($0.text.utf8) }, expected: true)
            return try term(.test(test), windows: subject.windows, offset: Int(subject.offset))
        }
        var result: Int32?
        for (text, textOffset) in texts {
            var rung = Node(.constant, .text, offset: textOffset)
            rung.index = scope.index(ofText: text)
            let test = try compare(.equal, left, append(rung), symbol: "in", offset: offset)
            if let earlier = result {
                result = try logicalOperation(.or, earlier, test, symbol: "in", offset: offset)
            } else {
                result = test
            }
        }
        return result ?? left
    }

    /// Compiles `==` or `!=` between two strings, at least one of which comes from the portrait.
    mutating func comparePortraitTexts(_ left: Node, _ right: Node, isEqual: Bool, offset: Int) throws(RuleProblem)
        -> Int32
    {
        let (subject, other) = left.portraitText == nil ? (right, left) : (left, right)
        guard let text = subject.portraitText, other.kind != .ladder else {
            throw RuleProblem(offset: offset, message: "a ladder can only be compared with a string or another ladder")
        }
        let test: PortraitTerm.Test =
            other.portraitText.map { .isSame(text, $0, expected: isEqual) }
            ?? .isAmong(text, [Array(scope.texts[Int(other.index)].utf8)], expected: isEqual)
        return try term(.test(test), windows: left.windows | right.windows, offset: offset)
    }

    /// Parses the filter in `orders(90d, FILTER)`, and returns the node for the whole expression.
    mutating func parseFiltered(_ feature: Feature, window: Int64, offset: Int) throws(RuleProblem) -> Int32 {
        let windows = 1 << UInt32(try windowIndex(window, offset: offset)) as UInt32
        let number = PortraitTerm.Number.filtered(
            feature, days: window / CivilTime.millisecondsPerDay, try parseOrderFilter())
        let bits = feature == .orders ? (33, 0) : (63, feature == .spend ? 0 : 33)
        let node = try term(.number(number), bits: bits, windows: windows, offset: offset)
        nodes[Int(node)].type = feature.descriptor.type
        return node
    }

    private mutating func term(
        _ expression: PortraitTerm.Expression, bits: (numerator: Int, denominator: Int) = (0, 0), windows: UInt32 = 0,
        hasTimer: Bool = false, offset: Int
    ) throws(RuleProblem) -> Int32 {
        try recordPortraitRead(offset: offset)
        var node =
            switch expression {
            case .text: Node(.portraitValue, .text, offset: offset)
            case .number: Node(.portraitValue, .number, offset: offset)
            case .test: Node(.portraitTest, .boolean, offset: offset)
            }
        let term = PortraitTerm(expression)
        terms.append(term)
        (node.term, node.windows, node.hasPortraitTimer) = (.passUnretained(term), windows, hasTimer)
        (node.numeratorBits, node.denominatorBits) = bits
        return append(node)
    }

    /// Records that the rule reads the portrait. Throws inside a statistic such as `mean(…)`, where portrait reads are
    /// not allowed.
    private mutating func recordPortraitRead(offset: Int) throws(RuleProblem) {
        if isInStatistic {
            throw RuleProblem(
                offset: offset, message: "a statistic cannot read attributes, dimensions, actions or filtered orders")
        }
        reads.portrait = true
    }

    private mutating func attribute(_ name: String, offset: Int) throws(RuleProblem) -> (
        field: Int, type: PortraitSchema.AttributeType
    ) {
        let names = scope.schema.attributes.map(\.name)
        let field = try Parser.index(
            of: String(name.dropFirst(Parser.attributePrefix.count)), among: names, "attribute", offset: offset)
        let type = scope.schema.attributes[field].type
        if type == .contact {
            throw RuleProblem(
                offset: offset, message: "\(name) is a contact attribute, which rules and queries cannot read")
        }
        return (field, type)
    }

    /// Consumes the token that holds `name`, and returns the name's index.
    mutating func takeName(_ name: String, among names: [String], _ noun: String) throws(RuleProblem) -> Int {
        let index = try Parser.index(of: name, among: names, noun, offset: token.offset)
        try advance()
        return index
    }

    private static func index(of name: String, among names: [String], _ noun: String, offset: Int) throws(RuleProblem)
        -> Int
    {
        if let index = names.firstIndex(of: name) { return index }
        let hint = suggestion(for: name, among: names) ?? "declare it under '\(noun)s' in the configuration."
        throw RuleProblem(
            offset: offset, message: "unknown \(noun) '\(name)'; \(hint) Known \(noun)s: \(list(names))",
            cause: .unknownName(name))
    }
}

extension Node {
    /// The portrait string that this node reads, or nil for other nodes.
    var portraitText: PortraitTerm.Text? {
        if case .text(let text)? = term?.takeUnretainedValue().expression { text } else { nil }
    }
}
