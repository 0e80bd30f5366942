// Parses an Avro schema into a flat table of types, which is used to decode records.
import Codec
import Model

/// An error in a schema or in a value, with a human-readable message.
package struct AvroFailure: Error, Equatable, Sendable {
    package var message: String

    init(_ message: String) { self.message = message }

    /// Returns the same error, prefixed with the field in which it occurred.
    func prefixed(_ field: String) -> AvroFailure {
        AvroFailure("\(field)\(message.hasPrefix("/") ? "" : ": ")\(message)")
    }
}

/// A parsed schema. Types refer to each other by index, so a recursive type can refer to itself.
struct AvroSchema {
    /// How a value is encoded, and what it is converted to.
    enum Form: UInt8 {
        case null, boolean, int, long, float, double, bytes, string, fixed
        case enumeration, array, map, union, record
        /// Integers that represent a time, with `unitsPerSecond` as the resolution. `isLong` distinguishes long from
        /// int.
        case date, timeOfDay, timestamp, localTime
        /// A two's complement integer with `scale` decimal places.
        case decimal, fixedDecimal
        /// Bytes that contain both such an integer and its scale.
        case bigDecimal
        /// A record with a scale and a value. Debezium writes it for columns that declare no scale.
        case variableDecimal
        case fixedUUID
    }

    /// One type. It holds only trivial values, so decoding a record needs no reference counting.
    struct AvroType {
        var form: Form
        /// The range in `parts` of a record's fields, a union's branches, an enum's symbols, or the item type of an
        /// array or map.
        var parts = 0..<0
        /// The size of a fixed type, in bytes.
        var size = 0
        var scale = 0
        var unitsPerSecond: Int64 = 1_000
        var isLong = true
    }

    struct Part {
        var type = 0
        /// The range in `names` of a field's or symbol's name, which is stored as a quoted JSON string.
        var name = 0..<0
    }

    private(set) var types: [AvroType] = []
    private(set) var parts: [Part] = []
    private(set) var names: [UInt8] = []
    private(set) var root = 0
    private var namedTypes: [String: Int] = [:]
    private let text = ByteBuffer()

    /// The largest scale that a decimal may have. With a larger one, the logical type is ignored.
    static let maxScale = 1_000

    init(_ schema: RegisteredSchema) throws(AvroFailure) {
        let document = Document()
        for text in schema.references + [schema.text] {
            let source = ByteBuffer(capacity: text.utf8.count)
            source.append(text: text)
            guard let tree = document.read(source.bytes) else { throw AvroFailure("the schema is not valid JSON") }
            root = try type(tree, "")
            withExtendedLifetime(source) {}
        }
    }

    /// Parses the type that `tree` describes and returns its index. `namespace` is the enclosing namespace.
    private mutating func type(_ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        if let name = tree.text { return try named(name, tree, namespace) }
        if tree.isArray { return try union(tree, namespace) }
        guard tree.isObject else { throw AvroFailure("a type of the schema is neither a name, an object nor a list") }
        guard let inner = tree.member("type") else { throw AvroFailure("a type of the schema has no 'type'") }
        switch inner.text {
        case nil: return try type(inner, namespace)
        case "record"?, "error"?: return try record(tree, namespace)
        case "enum"?: return try enumeration(tree, namespace)
        case "fixed"?: return try fixed(tree, namespace)
        case "array"?: return try collection(.array, tree.member("items"), namespace)
        case "map"?: return try collection(.map, tree.member("values"), namespace)
        case let name?: return try named(name, tree, namespace)
        }
    }

    private mutating func union(_ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        var branches: [Part] = []
        for branch in tree.children {
            let number = try type(branch, namespace)
            if types[number].form == .union { throw AvroFailure("the schema has a union in a union") }
            branches.append(Part(type: number))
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

    private mutating func named(_ name: String, _ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        if let form = AvroSchema.primitives[name] {
            return add(AvroSchema.applyingLogicalType(to: AvroType(form: form, isLong: form == .long), tree))
        }
        guard let number = namedTypes[AvroSchema.fullName(name, namespace)] ?? namedTypes[name] else {
            throw AvroFailure("the schema uses the undefined type '\(name)'")
        }
        return number
    }

    private static func fullName(_ name: String, _ namespace: String) -> String {
        name.contains(".") || namespace.isEmpty ? name : "\(namespace).\(name)"
    }

    /// Registers a named type before its contents are parsed, because they may refer to it. Returns its index and the
    /// namespace for its contents.
    private mutating func define(
        _ type: AvroType, _ tree: Node, _ namespace: String
    ) throws(AvroFailure) -> (number: Int, namespace: String) {
        guard let name = tree.member("name")?.text else { throw AvroFailure("a type of the schema has no 'name'") }
        let full = AvroSchema.fullName(name, tree.member("namespace")?.text ?? namespace)
        let number = add(type)
        namedTypes[full] = number
        return (number, full.lastIndex(of: ".").map { String(full[..<$0]) } ?? "")
    }

    private mutating func record(_ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        let (number, inner) = try define(AvroType(form: .record), tree, namespace)
        var fields: [Part] = []
        for field in tree.elements("fields") {
            guard let name = field.member("name")?.text, let type = field.member("type") else {
                throw AvroFailure("a field of the schema lacks 'name' or 'type'")
            }
            fields.append(Part(type: try self.type(type, inner), name: store(name)))
        }
        types[number].parts = store(fields)
        let hasScaleAndValue = fields.map { types[$0.type].form } == [.int, .bytes]
        if hasScaleAndValue && namedTypes["io.debezium.data.VariableScaleDecimal"] == number {
            types[number].form = .variableDecimal
        }
        return number
    }

    private mutating func enumeration(_ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        let (number, _) = try define(AvroType(form: .enumeration), tree, namespace)
        var symbols: [Part] = []
        for symbol in tree.elements("symbols") {
            guard let name = symbol.text else { throw AvroFailure("an enum symbol in the schema is not a string") }
            symbols.append(Part(name: store(name)))
        }
        types[number].parts = store(symbols)
        return number
    }

    private mutating func fixed(_ tree: Node, _ namespace: String) throws(AvroFailure) -> Int {
        guard let size = tree.member("size")?.integer, size >= 0 else {
            throw AvroFailure("a fixed type of the schema has no 'size'")
        }
        return try define(AvroSchema.applyingLogicalType(to: AvroType(form: .fixed, size: size), tree), tree, namespace)
            .number
    }

    private mutating func collection(
        _ form: Form, _ item: Node?, _ namespace: String
    ) throws(AvroFailure) -> Int {
        guard let item else { throw AvroFailure("an array or map in the schema has no 'items' or 'values'") }
        let number = try type(item, namespace)
        return add(AvroType(form: form, parts: store([Part(type: number)])))
    }

    /// Applies `logicalType`, or Kafka Connect's `connect.name` for the Debezium types that Avro lacks. An annotation
    /// that does not fit the type is ignored, as the Avro specification requires.
    private static func applyingLogicalType(to type: AvroType, _ tree: Node) -> AvroType {
        guard let name = tree.member("logicalType")?.text ?? tree.member("connect.name")?.text else { return type }
        var type = type
        switch (type.form, name) {
        case (.int, "date"), (.int, "io.debezium.time.Date"): type.form = .date
        case (.int, "time-millis"), (.int, "io.debezium.time.Time"): type.form = .timeOfDay
        case (.long, "time-micros"), (.long, "io.debezium.time.MicroTime"):
            (type.form, type.unitsPerSecond) = (.timeOfDay, 1_000_000)
        case (.long, "timestamp-millis"): type.form = .timestamp
        case (.long, "timestamp-micros"): (type.form, type.unitsPerSecond) = (.timestamp, 1_000_000)
        case (.long, "timestamp-nanos"): (type.form, type.unitsPerSecond) = (.timestamp, 1_000_000_000)
        case (.long, "local-timestamp-millis"), (.long, "io.debezium.time.Timestamp"): type.form = .localTime
        case (.long, "local-timestamp-micros"), (.long, "io.debezium.time.MicroTimestamp"):
            (type.form, type.unitsPerSecond) = (.localTime, 1_000_000)
        case (.long, "local-timestamp-nanos"), (.long, "io.debezium.time.NanoTimestamp"):
            (type.form, type.unitsPerSecond) = (.localTime, 1_000_000_000)
        case (.bytes, "decimal"), (.fixed, "decimal"):
            let scale = tree.member("scale")?.integer ?? 0
            guard (0...maxScale).contains(scale) else { return type }
            (type.form, type.scale) = (type.form == .bytes ? .decimal : .fixedDecimal, scale)
        case (.bytes, "big-decimal"): type.form = .bigDecimal
        case (.fixed, "uuid") where type.size == 16: type.form = .fixedUUID
        default: break
        }
        return type
    }
}

extension Node {
    var text: String? { isString ? String(decoding: bytes, as: UTF8.self) : nil }

    var integer: Int? { isNumber ? Int(String(decoding: bytes, as: UTF8.self)) : nil }

    func elements(_ name: StaticString) -> [Node] {
        guard let list = member(name), list.isArray else { return [] }
        return Array(list.children)
    }
}
