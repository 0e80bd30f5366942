// Uses libyaml's event parser to build a tree of YAML nodes, each with its file location.
import CYAML
import Model

package struct YAMLNode: Sendable {
    package indirect enum Content: Sendable {
        case scalar(String, isPlain: Bool)
        case sequence([YAMLNode])
        case mapping([(key: YAMLNode, value: YAMLNode)])
    }

    package var content: Content
    package var location: FileLocation
    /// For a scalar node, the location of each Unicode scalar in its text, followed by the end location. Empty if the
    /// file spells the text differently, for example with escapes.
    package var locations: [FileLocation] = []
    var origin: TextOrigin
    var extent = Extent()

    /// Where the node is written, including its quotes or brackets.
    struct Extent {
        var start = FileLocation(line: 1, column: 1)
        var end = FileLocation(line: 1, column: 1)
        var hasBrackets = false
    }

    /// Returns a copy whose locations refer to the file at `fileIndex` instead of the configuration file.
    func inFile(_ fileIndex: Int) -> YAMLNode {
        var node = self
        node.location.file = fileIndex
        for index in node.locations.indices { node.locations[index].file = fileIndex }
        switch content {
        case .scalar: break
        case .sequence(let items): node.content = .sequence(items.map { $0.inFile(fileIndex) })
        case .mapping(let pairs):
            node.content = .mapping(pairs.map { ($0.key.inFile(fileIndex), $0.value.inFile(fileIndex)) })
        }
        return node
    }

    var kind: String {
        switch content {
        case .scalar: "a single value"
        case .sequence: "a list"
        case .mapping: "a mapping"
        }
    }
}

/// Reads a single YAML document. Limits on the node count and the depth keep a hostile file from using unbounded
/// memory.
struct YAMLReader {
    struct Failure: Error {
        /// The location of the error, or nil if it concerns the whole file.
        var location: FileLocation?
        var message: String
    }

    private var parser = yaml_parser_t()
    /// The number of nodes and collection ends read so far, which is checked against `Limits.configurationNodes`.
    private var nodeCount = 0
    /// Where the latest event ended.
    private var latestEnd = FileLocation(line: 1, column: 1)
    private let bytes: [UInt8]
    private let source: SourceText
    private let origin: TextOrigin

    /// Parses `bytes`, which must be valid UTF-8. `source` is the same text, decoded.
    static func read(_ bytes: [UInt8], _ source: SourceText, from origin: TextOrigin) throws(Failure) -> YAMLNode? {
        var reader = YAMLReader(bytes, source, origin)
        return try reader.document()
    }

    private init(_ bytes: [UInt8], _ source: SourceText, _ origin: TextOrigin) {
        self.bytes = bytes
        self.source = source
        self.origin = origin
    }

    private mutating func document() throws(Failure) -> YAMLNode? {
        guard yaml_parser_initialize(&parser) == 1 else { throw Failure(location: nil, message: "out of memory") }
        defer { yaml_parser_delete(&parser) }
        // libyaml keeps a pointer to its input, so give it a copy that stays valid until this function returns.
        let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: bytes.count + 1)
        defer { copy.deallocate() }
        copy.update(from: bytes, count: bytes.count)
        yaml_parser_set_input_string(&parser, copy, bytes.count)
        yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING)
        try expect(YAML_STREAM_START_EVENT)
        var event = try next()
        if event.type == YAML_STREAM_END_EVENT {
            yaml_event_delete(&event)
            return nil
        }
        yaml_event_delete(&event)
        let root = try node(depth: 0)
        try expect(YAML_DOCUMENT_END_EVENT)
        event = try next()
        let location = YAMLReader.location(event.start_mark)
        let isStreamEnd = event.type == YAML_STREAM_END_EVENT
        yaml_event_delete(&event)
        if !isStreamEnd {
            throw Failure(location: location, message: "the file contains more than one document: keep only the first")
        }
        return root
    }

    private static func location(_ mark: yaml_mark_t) -> FileLocation {
        FileLocation(line: mark.line + 1, column: mark.column + 1)
    }

    private mutating func next() throws(Failure) -> yaml_event_t {
        var event = yaml_event_t()
        guard yaml_parser_parse(&parser, &event) == 1 else {
            let problem = parser.problem.map { String(cString: $0) } ?? "cannot be read"
            // For an encoding error, libyaml reports only a byte offset, without a line or column.
            let location =
                parser.error == YAML_READER_ERROR
                ? SourceText.location(ofByte: parser.problem_offset, in: bytes)
                : YAMLReader.location(parser.problem_mark)
            let isTab =
                location.line <= source.lines.count
                && source.lines[location.line - 1].dropFirst(location.column - 1).first == "\t"
            throw Failure(
                location: location,
                message: "not valid YAML: \(problem)\(isTab ? ": indent with spaces, not tabs" : "")")
        }
        latestEnd = YAMLReader.location(event.end_mark)
        return event
    }

    private mutating func expect(_ type: yaml_event_type_t) throws(Failure) {
        var event = try next()
        defer { yaml_event_delete(&event) }
        if event.type != type {
            throw Failure(location: YAMLReader.location(event.start_mark), message: "expected a single YAML document")
        }
    }

    private mutating func node(depth: Int) throws(Failure) -> YAMLNode {
        var event = try next()
        defer { yaml_event_delete(&event) }
        guard let node = try node(event, depth: depth) else {
            throw Failure(location: YAMLReader.location(event.start_mark), message: "expected a value here")
        }
        return node
    }

    /// Reads the node that starts with `event`. Returns nil if the event ends a collection.
    private mutating func node(_ event: yaml_event_t, depth: Int) throws(Failure) -> YAMLNode? {
        let location = YAMLReader.location(event.start_mark)
        nodeCount += 1
        guard nodeCount <= Limits.configurationNodes, depth <= Limits.configurationDepth else {
            throw Failure(location: location, message: "the file has too many values or is nested too deeply")
        }
        var node: YAMLNode
        switch event.type {
        case YAML_SCALAR_EVENT: node = scalar(event, location)
        case YAML_SEQUENCE_START_EVENT:
            var items: [YAMLNode] = []
            while let item = try element(depth + 1) { items.append(item) }
            node = YAMLNode(content: .sequence(items), location: location, origin: origin)
            node.extent.hasBrackets = event.data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE
        case YAML_MAPPING_START_EVENT:
            var pairs: [(key: YAMLNode, value: YAMLNode)] = []
            while let key = try element(depth + 1) { pairs.append((key, try self.node(depth: depth + 1))) }
            node = YAMLNode(content: .mapping(pairs), location: location, origin: origin)
            node.extent.hasBrackets = event.data.mapping_start.style == YAML_FLOW_MAPPING_STYLE
        case YAML_ALIAS_EVENT:
            throw Failure(location: location, message: "aliases (*name) are not supported: write out the value in full")
        default: return nil
        }
        (node.extent.start, node.extent.end) = (location, latestEnd)
        return node
    }

    private mutating func element(_ depth: Int) throws(Failure) -> YAMLNode? {
        var event = try next()
        defer { yaml_event_delete(&event) }
        return try node(event, depth: depth)
    }

    private func scalar(_ event: yaml_event_t, _ location: FileLocation) -> YAMLNode {
        let scalar = event.data.scalar
        let text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
        var start = location
        var isBlock = false
        switch scalar.style {
        case YAML_DOUBLE_QUOTED_SCALAR_STYLE, YAML_SINGLE_QUOTED_SCALAR_STYLE: start.column += 1
        case YAML_LITERAL_SCALAR_STYLE, YAML_FOLDED_SCALAR_STYLE:
            // The text of a block scalar starts on the line after its `|` or `>`.
            start = FileLocation(line: location.line + 1, column: 1)
            isBlock = true
        default: break
        }
        let locations = locations(of: text, from: start)
        return YAMLNode(
            content: .scalar(text, isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE),
            location: locations.isEmpty || isBlock ? location : start, locations: locations, origin: origin)
    }

    /// Locates each Unicode scalar of `text` in the file. The file may fold and indent the text, so spaces and line
    /// endings may differ. Returns an empty array if anything else differs.
    private func locations(of text: String, from start: FileLocation) -> [FileLocation] {
        var cursor = start
        var locations: [FileLocation] = []
        locations.reserveCapacity(text.unicodeScalars.count + 1)
        for scalar in text.unicodeScalars {
            if YAMLReader.isBlank(scalar) {
                locations.append(cursor)
                if character(cursor) == scalar { advance(&cursor) }
                continue
            }
            while let current = character(cursor), YAMLReader.isBlank(current) { advance(&cursor) }
            guard character(cursor) == scalar else { return [] }
            locations.append(cursor)
            advance(&cursor)
        }
        return locations + [cursor]
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar == " " || scalar == "\t" || scalar == "\n" }

    /// Returns the Unicode scalar at `location`. The end of a line reads as a line feed, and the end of the file as
    /// nil.
    private func character(_ location: FileLocation) -> Unicode.Scalar? {
        guard location.line <= source.lines.count else { return nil }
        let line = source.lines[location.line - 1]
        if location.column <= line.count { return line[location.column - 1] }
        return location.line < source.lines.count ? "\n" : nil
    }

    private func advance(_ location: inout FileLocation) {
        if location.column <= source.lines[location.line - 1].count {
            location.column += 1
        } else {
            location = FileLocation(line: location.line + 1, column: 1)
        }
    }
}
