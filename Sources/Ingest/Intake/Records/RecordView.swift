// Gives a mapping access to one record: its value, key and headers, and the documents embedded in its strings.
import CSimdJSON
import Codec
import Model

/// A string, number or boolean, as written in the record.
struct Scalar: BitwiseCopyable {
    enum Kind: BitwiseCopyable { case text, number, boolean }

    var bytes: UnsafeRawBufferPointer
    var kind: Kind
    var meaning = Meaning.plain
}

/// Evaluates paths against the current record. Everything that it returns is valid until the next record is opened.
final class RecordView {
    private let isLoose: Bool
    private(set) var record: SourceRecord
    /// True if the value was in the schema registry wire format.
    private(set) var hasSchema = false
    /// The record's value, or nil if it is not a JSON document.
    private(set) var root: Found?
    /// The payload, if the value is a Kafka Connect envelope.
    private var payload: Found?
    /// True if a schema gives the types of the record's values.
    var hasTypes: Bool { hasSchema || payload?.schema != nil }
    private var documents: [Document] = []
    private var documentsUsed = 0
    /// The strings that have already been parsed, identified by address, with the document that each contains.
    private var texts: [(text: UnsafeRawBufferPointer, held: Node?)] = []
    /// The buffers of embedded documents that had to be decoded before parsing.
    private var unpacked: [UnsafeMutableRawBufferPointer] = []
    /// The nodes for values that are not part of any document: headers, the key and the timestamp.
    private let loose: UnsafeMutablePointer<csj_node>
    private var looseUsed = 0
    private let timestamp = ByteBuffer(capacity: 24)
    private static let looseValues = 64
    /// True if some strings were not parsed because the record exceeded `Limits.documentsPerRecord`.
    private(set) var isTooMuch = false
    private static let payloadName = Name("payload".utf8)
    /// The limit on strings nested in strings. No real source nests them more deeply.
    private static let deepestText = 4

    init(isLoose: Bool) {
        self.isLoose = isLoose
        record = SourceRecord(topic: "", partition: 0, offset: 0, timestamp: 0, key: nil, value: nil)
        loose = .allocate(capacity: 1 + RecordView.looseValues)
        loose.initialize(repeating: csj_node(), count: 1 + RecordView.looseValues)
    }

    deinit {
        forget()
        loose.deallocate()
    }

    /// A null value.
    var nothing: Found { Found(node: Node(loose), schema: nil) }

    private func forget() {
        for bytes in unpacked { bytes.deallocate() }
        unpacked.removeAll(keepingCapacity: true)
        texts.removeAll(keepingCapacity: true)
        (documentsUsed, looseUsed, isTooMuch) = (0, 0, false)
    }

    /// Closes the current record. No value is available until the next record is opened.
    func close() { (root, payload) = (nil, nil) }

    /// Opens a record whose value, converted to JSON, is `value`. Returns false if that is not a JSON object or array.
    func open(_ record: SourceRecord, _ value: UnsafeRawBufferPointer, hasSchema: Bool) -> Bool {
        forget()
        self.hasSchema = hasSchema
        self.record = record
        let node = document(in: value).flatMap { $0.isContainer ? $0 : nil }
        root = node.map { Found(node: $0, schema: nil) }
        payload = node.flatMap(Found.payload)
        return root != nil
    }

    // MARK: Paths

    /// Returns the first non-null value at a path.
    func first(_ path: RecordPath, in item: Found) -> Found? {
        guard let start = start(of: path, in: item) else { return nil }
        if !path.isSingle { return all(path, in: item).first }
        var found = start
        for step in path.steps {
            guard case .name(let name) = step, let next = member(name, of: found) else { return nil }
            found = next
        }
        return found.node.isNull ? nil : found
    }

    /// Returns all non-null values at a path.
    func all(_ path: RecordPath, in item: Found) -> [Found] {
        guard let start = start(of: path, in: item) else { return [] }
        var found = [start]
        for step in path.steps {
            switch step {
            case .name(let name): found = found.compactMap { member(name, of: $0) }
            case .every: found = found.flatMap { elements(of: $0) }
            case .those(let filters):
                found = found.flatMap { opened($0).node.isArray ? elements(of: $0) : [opened($0)] }
                    .filter { element in filters.allSatisfy { holds($0, in: element) } }
            }
        }
        return found.filter { !$0.node.isNull }
    }

    private func start(of path: RecordPath, in item: Found) -> Found? {
        switch path.root {
        case .item: return item
        case .record: return root
        case .key: return record.key.flatMap { key in keyDocument(key) }
        case .timestamp:
            timestamp.removeAll()
            timestamp.appendDecimal(record.timestamp)
            return Found(node: add(timestamp.bytes, CSJ_NUMBER), schema: nil)
        case .header(let name):
            // If a header occurs twice, the last one wins.
            let header = record.headers.last { header in
                header.name.count == name.count && zip(header.name, name).allSatisfy { $0.lowercased == $1 }
            }
            guard let value = header?.value, isText(value) else { return nil }
            return Found(node: add(value, CSJ_STRING), schema: nil)
        }
    }

    /// Parses a key, which may be plain text or JSON, such as a quoted string or an object.
    private func keyDocument(_ key: UnsafeRawBufferPointer) -> Found? {
        guard isText(key) else { return nil }
        if let node = document(in: key) { return Found.payload(of: node) ?? Found(node: node, schema: nil) }
        return Found(node: add(key, CSJ_STRING), schema: nil)
    }

    private func isText(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { $0 < 0x80 } || String(validating: bytes, as: UTF8.self) != nil
    }

    private func add(_ bytes: UnsafeRawBufferPointer, _ type: csj_type) -> Node {
        let place = loose + 1 + looseUsed % RecordView.looseValues
        looseUsed += 1
        place.pointee = csj_node(
            bytes: bytes.baseAddress?.assumingMemoryBound(to: CChar.self), key: nil, length: UInt32(bytes.count),
            key_length: 0, span: 1, type: UInt8(type.rawValue), is_array: false)
        return Node(place)
    }

    func member(_ name: Name, of found: Found) -> Found? {
        let found = opened(found)
        if found.node.isArray {
            return name.index.flatMap { found.node.element($0) }.map { Found(node: $0, schema: found.schemaOfElements) }
        }
        if let payload, found.node.raw == root?.node.raw {
            // A path into a Kafka Connect envelope may start with `payload` or omit it.
            return name == RecordView.payloadName ? payload : member(name, of: payload)
        }
        return found.node.member(name, isLoose: isLoose).map { Found(node: $0, schema: found.schema(of: $0.key)) }
    }

    /// Returns the first scalar member whose name contains `part`, ignoring case.
    func value(named part: String, of found: Found) -> (name: String, value: String)? {
        for child in opened(found).node.children {
            let name = String(decoding: child.key, as: UTF8.self)
            guard name.lowercased().contains(part), let scalar = scalar(Found(node: child, schema: nil)) else {
                continue
            }
            return (name, String(decoding: scalar.bytes, as: UTF8.self))
        }
        return nil
    }

    /// Returns the names of all non-null scalar members.
    func names(in found: Found) -> [String] {
        opened(found).node.children.filter { scalar(Found(node: $0, schema: nil)) != nil }
            .map { String(decoding: $0.key, as: UTF8.self) }
    }

    private func elements(of found: Found) -> [Found] {
        let found = opened(found)
        return found.node.children.map { Found(node: $0, schema: found.schemaOfElements) }
    }

    /// Returns true if the first array or object that the path iterates over is not empty, regardless of the filters
    /// and steps that follow.
    func hasElements(_ path: RecordPath, in item: Found) -> Bool {
        all(path.untilMany, in: item).contains { !opened($0).node.children.isEmpty }
    }

    private func holds(_ filter: RecordPath.Filter, in element: Found) -> Bool {
        let member = member(filter.name, of: element).flatMap { holdsSomething($0) ? $0 : nil }
        return member.map { matches($0, filter.pattern) } ?? filter.pattern.isNothing
    }

    // MARK: Comparisons

    func holdsSomething(_ found: Found) -> Bool {
        if let scalar = scalar(found) { return !scalar.bytes.trimmed.isEmpty }
        return !found.node.children.isEmpty
    }

    func matches(_ found: Found, _ pattern: TextPattern) -> Bool {
        guard let scalar = scalar(found) else { return pattern.isAnything }
        return pattern.matches(scalar.kind == .number ? scalar.bytes.withoutZeros : scalar.bytes)
    }

    // MARK: Embedded documents

    /// Returns the document that is embedded in a string. Any other value is returned unchanged.
    private func opened(_ found: Found) -> Found {
        guard found.node.isText, let held = document(in: found.node.bytes) else { return found }
        return Found.payload(of: held) ?? Found(node: held, schema: nil)
    }

    private func document(in text: UnsafeRawBufferPointer) -> Node? {
        for known in texts where known.text.baseAddress == text.baseAddress && known.text.count == text.count {
            return known.held
        }
        if texts.count == Limits.documentsPerRecord {
            isTooMuch = true
            return nil
        }
        var held = read(text)
        // A quoted string may itself contain an encoded document.
        var depth = 1
        while let node = held, node.isText, depth < RecordView.deepestText {
            held = read(node.bytes) ?? node
            if held?.raw == node.raw { break }
            depth += 1
        }
        texts.append((text, held))
        return held
    }

    private func read(_ text: UnsafeRawBufferPointer) -> Node? {
        if let json = PackedText.json(in: text) { return parse(json) }
        guard let bytes = PackedText.unpacked(text) else { return nil }
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 1)
        copy.copyBytes(from: bytes)
        unpacked.append(copy)
        return parse(UnsafeRawBufferPointer(copy))
    }

    private func parse(_ json: UnsafeRawBufferPointer) -> Node? {
        if documentsUsed == documents.count { documents.append(Document()) }
        documentsUsed += 1
        return documents[documentsUsed - 1].read(json)
    }

    // MARK: Values

    /// Returns the value as a scalar if it is one, or if it is an object that wraps one.
    func scalar(_ found: Found) -> Scalar? {
        let node = found.node
        if node.isText { return Scalar(bytes: node.bytes, kind: .text, meaning: found.meaning) }
        if node.isNumber { return Scalar(bytes: node.bytes, kind: .number, meaning: found.meaning) }
        if node.isNull { return nil }
        if !node.isContainer { return Scalar(bytes: node.bytes, kind: .boolean) }
        return node.isObject ? single(node) : nil
    }

    /// Unwraps MongoDB's extended JSON, such as `{"$numberDecimal": "59.90"}`, and Debezium's variable-scale decimals.
    private func single(_ node: Node) -> Scalar? {
        var children = node.children
        guard let first = children.next() else { return nil }
        if first.key.first == UInt8(ascii: "$"), children.next() == nil {
            guard var value = scalar(Found(node: first, schema: nil)) else { return nil }
            if first.key.elementsEqual("$date".utf8), value.kind == .number || first.isContainer {
                value.meaning = .instant(.milliseconds, isLocal: false)
            } else if first.key.elementsEqual("$oid".utf8) || first.key.elementsEqual("$date".utf8) {
                value.kind = .text
            } else if first.key.starts(with: "$number".utf8) {
                value.kind = .number
            }
            return value
        }
        if let scale = node.member("scale"), scale.isNumber, let value = node.member("value"), value.isText,
            let places = Int(String(decoding: scale.bytes, as: UTF8.self))
        {
            return Scalar(bytes: value.bytes, kind: .text, meaning: .decimal(scale: max(-100, min(places, 100))))
        }
        return nil
    }
}

/// The prefix that schema registry serializers write before a value: a zero byte and the schema id.
enum SchemaPrefix {
    static let bytes = 5

    static func isBefore(_ value: UnsafeRawBufferPointer) -> Bool { value.count > bytes && value[0] == 0 }
}
