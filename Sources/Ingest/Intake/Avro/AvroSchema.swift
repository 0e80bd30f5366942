// Parses an Avro schema into a flat table of types, which is used to decode records.
import Codec
import Model

/// An error in a schema or in a value, with a human-readable message.
package struct AvroFailure: Error, Equatable, Sendable {
    private let reason: String
    /// The field that has the error, such as `/order/total`. It is empty if no field is to blame.
    private var path = ""

    init(_ reason: String) { self.reason = reason }

    package var message: String { path.isEmpty ? reason : "\(path): \(reason)" }

    /// Returns the same error, prefixed with the field in which it occurred.
    func prefixed(_ field: String) -> AvroFailure {
        var failure = self
        failure.path = field + path
        return failure
    }
}

/// A parsed schema. Types refer to each other by index, so a recursive type can refer to itself.
struct AvroSchema {
    /// How a value is encoded, and what it is converted to.
    enum Form: UInt8 {
        case null, boolean, int, long, float, double, bytes, string, fixed
        case enumeration, array, map, union, record
        /// Integers that represent a time, with `unitsPerSecond` as the resolution. `isLong` distinguishes `long` from
        /// `int`.
        case date, timeOfDay, timestamp, localTime
        /// A local time as a string. Debezium appends a `Z` even though the time is not in UTC.
        case localTimeText
        /// A two's complement integer with `scale` decimal places.
        case decimal, fixedDecimal
        /// Bytes that contain both a two's complement integer and its scale.
        case bigDecimal
        /// A record with a scale and a value. Debezium writes it for columns that declare no scale.
        case variableDecimal
        case fixedUUID
    }

    /// One type. It holds only trivial values, so decoding a record needs no reference counting.
    struct AvroType {
        var form: Form
        /// The range of `AvroSchema.parts` that holds a record's fields, a union's branches, an enum's symbols, or the
        /// item type of an array or map.
        var parts = 0..<0
        /// The size of a fixed type, in bytes.
        var size = 0
        var scale = 0
        var unitsPerSecond: Int64 = 1_000
        var isLong = true
    }

    struct Part {
        var type = 0
        /// The range of `names` that holds the field or symbol name, as a quoted JSON string.
        var name = 0..<0
    }

    private(set) var types: [AvroType] = []
    private(set) var parts: [Part] = []
    private(set) var names: [UInt8] = []
    private(set) var root = 0
    private var namedTypes: [String: Int] = [:]
    private let text = ByteBuffer()
    private let hasLocalConnectTimestamps: Bool

    /// The maximum scale of a decimal. If the scale is larger, the logical type is ignored.
    static let maxScale = 1_000

    init(_ schema: RegisteredSchema, hasLocalConnectTimestamps: Bool) throws(AvroFailure) {
        self.hasLocalConnectTimestamps = hasLocalConnectTimestamps
        let document = Document()
        for text in schema.references + [schema.text] {
            let source = ByteBuffer(capacity: text.utf8.count)
            source.append(text: text)
            guard let node = document.read(source.bytes) else { throw AvroFailure("the schema is not valid JSON") }
            root = try type(node, "")
            withExtendedLifetime(source) {}
        }
    }

    /// Parses the type that `node` describes and returns its index. `namespace` is the enclosing namespace.
    private mutating func type(_ node: Node, _ namespace: String) throws(AvroFailure) -> Int {
        if let name = node.text { return try resolveTypeName(name, node, namespace) }
        if node.isArray { return try union(node, namespace) }
        guard node.isObject else { throw AvroFailure("a type in the schema is not a name, an object or a list") }
        guard let typeNode = node.member("type") else { throw AvroFailure("a type in the schema has no 'type'") }
        switch typeNode.text {
        case nil: return try type(typeNode, namespace)
        case "record"?, "error"?: return try record(node, namespace)
        case "enum"?: return try enumeration(node, namespace)
        case "fixed"?: return try fixed(node, namespace)
        case "array"?: return try collection(.array, node.member("items"), namespace)
        case "map"?: return try collection(.map, node.member("values"), namespace)
        case let name?: return try resolveTypeName(name, node, namespace)
        }
    }

    private mutating func union(_ node: Node, _ namespace: String) throws(AvroFailure) -> Int {
        var branches: [Part] = []
        for branch in node.children {
            let typeIndex = try type(branch, namespace)
            if types[typeIndex].form == .union {
                throw AvroFailure("the schema has a union directly inside another union")
            }
            branches.append(Part(type: typeIndex))
        }
        return add(AvroType(form: .union, parts: store(branches)))
    }

    private mutating func add(_ type: AvroType) -> Int {
        types.append(type)
        return types.count - 1
    }

    private mutating func store(_ more: [Part]) -> Range<Int> {
        parts += more
        return parts.count - more.count..<parts.count
    }

    private mutating func store(_ name: String) -> Range<Int> {
        text.removeAll()
        text.appendJSON(name)
        names += text.array
        return names.count - text.count..<names.count
    }

    private static let primitives: [String: Form] = [
        "null": .null, "boolean": .boolean, "int": .int, "long": .long, "float": .float, "double": .double,
        "bytes": .bytes, "string": .string,
    ]

    private mutating func resolveTypeName(_ name: String, _ node: Node, _ namespace: String) throws(AvroFailure) -> Int
    {
        if let form = AvroSchema.primitives[name] {
            return add(applyingLogicalType(to: AvroType(form: form, isLong: form == .long), node))
        }
        guard let typeIndex = namedTypes[AvroSchema.fullName(name, namespace)] ?? namedTypes[name] else {
            throw AvroFailure("the schema uses the undefined type '\(name)'")
        }
        return typeIndex
    }

    private static func fullName(_ name: String, _ namespace: String) -> String {
        name.contains(".") || namespace.isEmpty ? name : "\(namespace).\(name)"
    }

    /// Registers a named type before its contents are parsed, because the type may be recursive. Returns the type's
    /// index and the namespace for its contents.
    private mutating func define(
        _ type: AvroType, _ node: Node, _ namespace: String
    ) throws(AvroFailure) -> (typeIndex: Int, namespace: String) {
        guard let name = node.member("name")?.text else { throw AvroFailure("a type in the schema has no 'name'") }
        let full = AvroSchema.fullName(name, node.member("namespace")?.text ?? namespace)
        let typeIndex = add(type)
        namedTypes[full] = typeIndex
        return (typeIndex, full.lastIndex(of: ".").map { String(full[..<$0]) } ?? "")
    }

    private mutating func record(_ node: Node, _ namespace: String) throws(AvroFailure) -> Int {
        let (typeIndex, innerNamespace) = try define(AvroType(form: .record), node, namespace)
        var fields: [Part] = []
        for field in node.elements("fields") {
            guard let name = field.member("name")?.text, let type = field.member("type") else {
                throw AvroFailure("a field in the schema lacks 'name' or 'type'")
            }
            fields.append(Part(type: try self.type(type, innerNamespace), name: store(name)))
        }
        types[typeIndex].parts = store(fields)
        let hasScaleAndValue = fields.map { types[$0.type].form } == [.int, .bytes]
        if hasScaleAndValue && namedTypes["io.debezium.data.VariableScaleDecimal"] == typeIndex {
            types[typeIndex].form = .variableDecimal
        }
        return typeIndex
    }

    private mutating func enumeration(_ node: Node, _ namespace: String) throws(AvroFailure) -> Int {
        let (typeIndex, _) = try define(AvroType(form: .enumeration), node, namespace)
        var symbols: [Part] = []
        for symbol in node.elements("symbols") {
            guard let name = symbol.text else { throw AvroFailure("an enum symbol in the schema is not a string") }
            symbols.append(Part(name: store(name)))
        }
        types[typeIndex].parts = store(symbols)
        return typeIndex
    }

    private mutating func fixed(_ node: Node, _ namespace: String) throws(AvroFailure) -> Int {
        guard let size = node.member("size")?.integer, size >= 0 else {
            throw AvroFailure("a fixed type in the schema has no 'size'")
        }
        return try define(applyingLogicalType(to: AvroType(form: .fixed, size: size), node), node, namespace)
            .typeIndex
    }

    private mutating func collection(
        _ form: Form, _ item: Node?, _ namespace: String
    ) throws(AvroFailure) -> Int {
        guard let item else { throw AvroFailure("an array or map in the schema has no 'items' or 'values'") }
        let typeIndex = try type(item, namespace)
        return add(AvroType(form: form, parts: store([Part(type: typeIndex)])))
    }

    /// Applies `logicalType`, or Kafka Connect's `connect.name` for the Debezium types that Avro lacks. An annotation
    /// that does not fit the type is ignored, as the Avro specification requires.
    private func applyingLogicalType(to type: AvroType, _ node: Node) -> AvroType {
        let connectName = node.member("connect.name")?.text
        guard let name = node.member("logicalType")?.text ?? connectName else { return type }
        var type = type
        switch (type.form, name) {
        case (.int, "date"), (.int, "io.debezium.time.Date"): type.form = .date
        case (.int, "time-millis"), (.int, "io.debezium.time.Time"): type.form = .timeOfDay
        case (.long, "time-micros"), (.long, "io.debezium.time.MicroTime"):
            (type.form, type.unitsPerSecond) = (.timeOfDay, 1_000_000)
        case (.long, "timestamp-millis"), (.long, "org.apache.kafka.connect.data.Timestamp"):
            let isLocal = hasLocalConnectTimestamps && connectName == "org.apache.kafka.connect.data.Timestamp"
            type.form = isLocal ? .localTime : .timestamp
        case (.long, "timestamp-micros"): (type.form, type.unitsPerSecond) = (.timestamp, 1_000_000)
        case (.long, "timestamp-nanos"): (type.form, type.unitsPerSecond) = (.timestamp, 1_000_000_000)
        case (.long, "local-timestamp-millis"), (.long, "io.debezium.time.Timestamp"): type.form = .localTime
        case (.long, "local-timestamp-micros"), (.long, "io.debezium.time.MicroTimestamp"):
            (type.form, type.unitsPerSecond) = (.localTime, 1_000_000)
        case (.long, "local-timestamp-nanos"), (.long, "io.debezium.time.NanoTimestamp"):
            (type.form, type.unitsPerSecond) = (.localTime, 1_000_000_000)
        case (.string, "io.debezium.time.IsoTimestamp"): type.form = .localTimeText
        case (.bytes, "decimal"), (.fixed, "decimal"):
            let scale = node.member("scale")?.integer ?? 0
            guard (0...AvroSchema.maxScale).contains(scale) else { return type }
            (type.form, type.scale) = (type.form == .bytes ? .decimal : .fixedDecimal, scale)
        case (.bytes, "big-decimal"): type.form = .bigDecimal
        case (.fixed, "uuid") where type.size == 16: type.form = .fixedUUID
        default: break
        }
        return type
    }
}

extension Node {
    func elements(_ name: StaticString) -> [Node] {
        guard let list = member(name), list.isArray else { return [] }
        return Array(list.children)
    }
}
