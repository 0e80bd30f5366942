// Changes single values in the text of a configuration file, and leaves its comments and its layout as they are. What it
// adds follows the style of the place: lines in a block, and one more item between brackets.
import Model

package struct YAMLEditor {
    /// Keys, and the indices of list items. A single value stands for a list of one.
    package typealias Path = [String]

    private var text: [Unicode.Scalar]
    private let byteOrderMark: [UInt8]
    private let lineBreak: String

    /// A file in UTF-16 becomes UTF-8.
    package init(_ file: [UInt8]) {
        byteOrderMark = file.starts(with: "\u{FEFF}".utf8) ? Array(file.prefix(3)) : []
        let bytes = UTF16Text.utf8(of: file) ?? Array(file.dropFirst(byteOrderMark.count))
        text = Array(String(decoding: bytes, as: UTF8.self).unicodeScalars)
        lineBreak = bytes.firstRange(of: "\r\n".utf8) != nil ? "\r\n" : "\n"
    }

    package var bytes: [UInt8] { byteOrderMark + String(String.UnicodeScalarView(text)).utf8 }

    /// Whether `value` is one line that can stand between brackets as a single value.
    package static func isValue(_ value: String) -> Bool {
        if value.unicodeScalars.contains(where: SourceText.endsLine) { return false }
        let probe = YAMLEditor(Array("{ first: \(value), last: end }".utf8))
        return probe.root?.children.count == 2 && probe.scalar(at: ["last"]) == "end"
    }

    // MARK: Reading

    /// The number of items at `path`. It is 0 if the key is missing or has no value.
    package func count(at path: Path) -> Int {
        guard let place = find(path), place.rest.isEmpty, !place.node.isBlank else { return 0 }
        return place.node.asList.count
    }

    /// The text at `path`, with its variables unexpanded.
    package func scalar(at path: Path) -> String? {
        guard let place = find(path), place.rest.isEmpty, case .scalar(let text, _) = place.node.content else {
            return nil
        }
        return text
    }

    private var root: YAMLNode? {
        // Normalising moves no character to another line or column.
        let normal = TextNormaliser.normalise(bytes)
        return try? YAMLReader.read(normal, SourceText(String(decoding: normal, as: UTF8.self)), from: .verbatim)
    }

    /// The deepest node of a path that the file has.
    private struct Place {
        var node: YAMLNode
        var key: YAMLNode?
        var isBetweenBrackets = false
        /// The steps that the file lacks.
        var rest: ArraySlice<String>
    }

    private func find(_ path: Path) -> Place? {
        guard var place = root.map({ Place(node: $0, rest: path[...]) }) else { return nil }
        while let step = place.rest.first, let (key, node) = place.node.child(step) {
            place = Place(
                node: node, key: key, isBetweenBrackets: place.node.extent.hasBrackets, rest: place.rest.dropFirst())
        }
        return place
    }

    // MARK: Writing

    /// Sets `value`, which must satisfy `isValue`. Missing keys are added.
    package mutating func set(_ path: Path, to value: String) { write(Leaf(text: value, isItem: false), at: path) }

    /// Adds an item to the end of a list. A missing list is added, and a single value becomes its first item.
    package mutating func append(_ item: String, to path: Path) { write(Leaf(text: item, isItem: true), at: path) }

    /// Removes a key or a list item, and any parent that would be left empty. The comments on its own lines go with it.
    package mutating func remove(_ path: Path) {
        guard let place = find(path), place.rest.isEmpty, !path.isEmpty, let parent = find(path.dropLast())?.node else {
            return
        }
        // A single value stands for a list of one.
        let isOnly = parent.children.count == 1 || place.node.extent.start == parent.extent.start
        if isOnly && path.count > 1 { return remove(path.dropLast()) }
        var (start, end) = (offset((place.key ?? place.node).extent.start), end(of: place.node))
        if place.isBetweenBrackets {
            if let comma = text[end...].firstIndex(where: { $0 != " " }), text[comma] == "," {
                end = text[(comma + 1)...].firstIndex { $0 != " " } ?? text.count
            } else if let comma = text[..<start].lastIndex(where: { $0 != " " }), text[comma] == "," {
                start = comma
            }
        } else {
            if place.key == nil { start = text[..<start].lastIndex(of: "-") ?? start }
            start = (0...start).last(where: startsLine) ?? 0
            end = (min(end + 1, text.count)..<text.count).first(where: startsLine) ?? text.count
        }
        text.removeSubrange(start..<end)
    }

    /// A new value or list item, which can be spelt below any missing keys.
    private struct Leaf {
        let text: String
        let isItem: Bool

        func inline(below keys: ArraySlice<String>) -> String {
            keys.reversed().reduce(isItem ? "[\(text)]" : text) { "{ \($1): \($0) }" }
        }

        func lines(below keys: ArraySlice<String>) -> [String] {
            guard let key = keys.first else { return ["- \(text)"] }
            if keys.count == 1 && !isItem { return ["\(key): \(text)"] }
            return ["\(key):"] + lines(below: keys.dropFirst()).map { "  \($0)" }
        }
    }

    private mutating func write(_ leaf: Leaf, at path: Path) {
        guard let place = find(path) else { return }
        let (node, rest) = (place.node, place.rest)
        switch (node.content, rest.first) {
        case (_, nil) where !leaf.isItem: replace(place, with: leaf.text)
        case _ where node.isBlank:
            guard let key = place.key, !place.isBetweenBrackets else {
                return replace(place, with: leaf.inline(below: rest))
            }
            insert(leaf.lines(below: rest), after: node, indent: key.extent.start.column + 1)
        case (.sequence, nil) where node.extent.hasBrackets: add(leaf.text, betweenBracketsOf: node)
        case (.sequence(let items), nil):
            let dash = text[..<offset(items[0].extent.start)].lastIndex(of: "-") ?? 0
            insert(leaf.lines(below: rest), after: node, indent: indentation(ofLineAt: dash))
        case (_, nil):
            turnIntoList(node)
            write(leaf, at: path)
        case (.mapping, let key?) where node.extent.hasBrackets:
            add("\(key): \(leaf.inline(below: rest.dropFirst()))", betweenBracketsOf: node)
        case (.mapping(let pairs), _?):
            let gap = rest.count == path.count ? [""] : []
            insert(gap + leaf.lines(below: rest), after: node, indent: pairs[0].key.extent.start.column - 1)
        default: replace(place, with: leaf.inline(below: rest))
        }
    }

    private mutating func replace(_ place: Place, with value: String) {
        let (start, end) = (offset(place.node.extent.start), end(of: place.node))
        if text[start..<end].elementsEqual(value.unicodeScalars) { return }
        guard let key = place.key else { return text.replaceSubrange(start..<end, with: value.unicodeScalars) }
        text.replaceSubrange(offset(key.extent.end)..<end, with: ": \(value)".unicodeScalars)
    }

    private mutating func add(_ item: String, betweenBracketsOf node: YAMLNode) {
        let bracket = offset(node.extent.end) - 1
        guard let last = node.children.last else {
            let padding = text[bracket] == "}" ? " " : ""
            return insert((text[bracket - 1] == " " ? "" : padding) + item + padding, at: bracket)
        }
        let end = end(of: last)
        if lineEnd(at: end) > bracket { return insert(", \(item)", at: end) }
        // The bracket has a line of its own, so a comment may follow the last item.
        let hasComma = text[end...].first { $0 != " " } == ","
        insert([item + (hasComma ? "," : "")], after: last, indent: indentation(ofLineAt: offset(last.extent.start)))
        if !hasComma { insert(",", at: end) }
    }

    private mutating func turnIntoList(_ node: YAMLNode) {
        let (start, end) = (offset(node.extent.start), end(of: node))
        guard case .mapping = node.content, !node.extent.hasBrackets else {
            insert("]", at: end)
            return insert("[", at: start)
        }
        for index in (start..<end).reversed() where startsLine(index) && !SourceText.endsLine(text[index]) {
            insert("  ", at: index)
        }
        insert("- ", at: start)
    }

    /// Adds lines below `node`, and below the comments that belong to it because they are indented further.
    private mutating func insert(_ lines: [String], after node: YAMLNode, indent: Int) {
        var position = lineEnd(at: end(of: node))
        while let next = (min(position + 1, text.count)..<text.count).first(where: startsLine),
            indentation(ofLineAt: next) > indent, text[next...].first(where: { $0 != " " }) == "#"
        {
            position = lineEnd(at: next)
        }
        let margin = String(repeating: " ", count: indent)
        insert(lines.map { lineBreak + ($0.isEmpty ? "" : margin + $0) }.joined(), at: position)
    }

    private mutating func insert(_ addition: String, at position: Int) {
        text.insert(contentsOf: addition.unicodeScalars, at: position)
    }

    // MARK: Positions

    private func startsLine(_ index: Int) -> Bool {
        index == 0 || SourceText.endsLine(text[index - 1]) && !text[(index - 1)...].starts(with: ["\r", "\n"])
    }

    private func offset(_ location: FileLocation) -> Int {
        let start = (0...text.count).lazy.filter(startsLine).dropFirst(location.line - 1).first ?? text.count
        return min(start + location.column - 1, text.count)
    }

    /// The position after the node's last character. libyaml ends a block only at whatever follows it.
    private func end(of node: YAMLNode) -> Int {
        if !node.extent.hasBrackets, let last = node.children.last { return end(of: last) }
        return (text[..<offset(node.extent.end)].lastIndex { !SourceText.endsLine($0) } ?? -1) + 1
    }

    private func lineEnd(at position: Int) -> Int {
        text[position...].firstIndex(where: SourceText.endsLine) ?? text.count
    }

    private func indentation(ofLineAt position: Int) -> Int {
        text[((0...position).last(where: startsLine) ?? 0)...].prefix { $0 == " " || $0 == "\u{A0}" }.count
    }
}

extension YAMLNode {
    /// Whether nothing follows the key's colon.
    fileprivate var isBlank: Bool { if case .scalar("", isPlain: true) = content { true } else { false } }

    fileprivate var children: [YAMLNode] {
        switch content {
        case .scalar: []
        case .sequence(let items): items
        case .mapping(let pairs): pairs.map(\.value)
        }
    }

    fileprivate func child(_ step: String) -> (key: YAMLNode?, node: YAMLNode)? {
        if let index = Int(step), !isBlank { return asList.indices.contains(index) ? (nil, asList[index]) : nil }
        guard case .mapping(let pairs) = content else { return nil }
        for (key, value) in pairs { if case .scalar(step, _) = key.content { return (key, value) } }
        return nil
    }
}
