// Converts Avro's binary encoding to JSON, using the writer's schema.
import Codec
import Model

/// Decodes the values of one schema. Not thread-safe.
///
/// Decimals become numbers, times and enums become strings, a union becomes the value of its branch, and bytes become
/// base64. Fields keep their names, so a mapping finds them as it does in any other JSON.
package final class AvroReader {
    private let schema: AvroTable

    package init(_ schema: RegisteredSchema) throws(AvroFailure) { self.schema = AvroTable(try AvroSchema(schema)) }

    /// Appends the JSON for one value, which must occupy all of `bytes`. On failure, any partial output stays in the
    /// buffer.
    package func json(_ bytes: UnsafeRawBufferPointer, into text: ByteBuffer) throws(AvroFailure) {
        var walk = AvroWalk(schema: schema, bytes: bytes, text: text)
        try walk.value(schema.root, depth: 1)
        if walk.at != bytes.count {
            throw AvroFailure("\(bytes.count - walk.at) bytes remain after the value")
        }
    }
}

/// A schema in unmanaged memory. This avoids reference counting on the lookup that every value of a record needs.
private final class AvroTable {
    let types: UnsafeMutablePointer<AvroSchema.AvroType>
    let parts: UnsafeMutablePointer<AvroSchema.Part>
    let names: UnsafeMutablePointer<UInt8>
    let root: Int

    init(_ schema: AvroSchema) {
        func memory<Element>(_ elements: [Element]) -> UnsafeMutablePointer<Element> {
            let memory = UnsafeMutablePointer<Element>.allocate(capacity: max(elements.count, 1))
            memory.initialize(from: elements, count: elements.count)
            return memory
        }
        (types, parts, names) = (memory(schema.types), memory(schema.parts), memory(schema.names))
        root = schema.root
    }

    deinit {
        types.deallocate()
        parts.deallocate()
        names.deallocate()
    }
}

/// The state of decoding one value.
private struct AvroWalk {
    let types: UnsafePointer<AvroSchema.AvroType>
    let parts: UnsafePointer<AvroSchema.Part>
    let names: UnsafePointer<UInt8>
    let bytes: UnsafeRawBufferPointer
    let text: ByteBuffer
    var at = 0
    /// The size limit of the output. Without it, array items that occupy no bytes could exhaust memory.
    private let mostText: Int
    /// The output bytes allowed per input byte. A one-byte boolean may have a field name of 30 bytes.
    private static let mostGrowth = 32

    /// The caller must keep `schema` alive.
    init(schema: AvroTable, bytes: UnsafeRawBufferPointer, text: ByteBuffer) {
        (types, parts, names) = (UnsafePointer(schema.types), UnsafePointer(schema.parts), UnsafePointer(schema.names))
        (self.bytes, self.text) = (bytes, text)
        mostText = text.count + Limits.avroTextBytes + AvroWalk.mostGrowth * bytes.count
    }

    mutating func value(_ number: Int, depth: Int) throws(AvroFailure) {
        let type = types + number
        if text.count > mostText {
            throw AvroFailure("the decoded value is too large for \(bytes.count) bytes of input")
        }
        switch type.pointee.form {
        case .null: text.append(contentsOf: "null")
        case .boolean: text.append(contentsOf: try take(1)[0] == 0 ? "false" : "true")
        case .int, .long: text.appendDecimal(try whole(type))
        case .float: real(Float(bitPattern: try four()))
        case .double: real(Double(bitPattern: try eight()))
        case .bytes: base64(try counted())
        case .string: try string(try counted())
        case .fixed: base64(try take(type.pointee.size))
        case .enumeration: append(parts[try choice(type)].name)
        case .array: try items(type, depth)
        case .map: try entries(type, depth)
        case .union: try value(parts[try choice(type)].type, depth: depth)
        case .record: try record(type, depth)
        case .date, .timeOfDay, .instant, .localTime: time(try whole(type), type.pointee)
        case .decimal: decimal(try counted(), type.pointee.scale)
        case .fixedDecimal: decimal(try take(type.pointee.size), type.pointee.scale)
        case .bigDecimal: try bigDecimal()
        case .variableDecimal:
            let scale = try whole(types + parts[type.pointee.parts.lowerBound].type)
            decimal(try counted(), Int(scale))
        case .fixedUUID: uuid(try take(16))
        }
    }
}

// MARK: Complex types

extension AvroWalk {
    private typealias TypePointer = UnsafePointer<AvroSchema.AvroType>

    private func deeper(_ depth: Int) throws(AvroFailure) -> Int {
        if depth >= Limits.jsonDepth { throw AvroFailure("it is nested deeper than \(Limits.jsonDepth)") }
        return depth + 1
    }

    private mutating func record(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let inner = try deeper(depth)
        text.append(UInt8(ascii: "{"))
        let fields = type.pointee.parts
        for place in fields {
            let field = parts + place
            if place > fields.lowerBound { text.append(UInt8(ascii: ",")) }
            append(field.pointee.name)
            text.append(UInt8(ascii: ":"))
            do throws(AvroFailure) { try value(field.pointee.type, depth: inner) } catch {
                throw error.inside("/" + name(field.pointee.name))
            }
        }
        text.append(UInt8(ascii: "}"))
    }

    private mutating func items(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let inner = try deeper(depth)
        let item = parts[type.pointee.parts.lowerBound].type
        text.append(UInt8(ascii: "["))
        var isFirst = true
        while let count = try block() {
            for _ in 0..<count {
                if !isFirst { text.append(UInt8(ascii: ",")) }
                isFirst = false
                try value(item, depth: inner)
            }
        }
        text.append(UInt8(ascii: "]"))
    }

    private mutating func entries(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let inner = try deeper(depth)
        let item = parts[type.pointee.parts.lowerBound].type
        text.append(UInt8(ascii: "{"))
        var isFirst = true
        while let count = try block() {
            for _ in 0..<count {
                if !isFirst { text.append(UInt8(ascii: ",")) }
                isFirst = false
                try string(try counted())
                text.append(UInt8(ascii: ":"))
                try value(item, depth: inner)
            }
        }
        text.append(UInt8(ascii: "}"))
    }

    /// Returns the number of items in the next block, or nil after the last block. A negative count is followed by the
    /// block's size in bytes, which is only needed to skip the block.
    private mutating func block() throws(AvroFailure) -> UInt64? {
        let count = try long()
        if count < 0 { _ = try long() }
        return count == 0 ? nil : count.magnitude
    }

    private mutating func choice(_ type: TypePointer) throws(AvroFailure) -> Int {
        let choice = try long()
        let choices = type.pointee.parts
        guard choice >= 0, choice < choices.count else {
            throw AvroFailure("union or enum index \(choice) is out of range for \(choices.count) choices")
        }
        return choices.lowerBound + Int(choice)
    }
}

// MARK: Bytes

extension AvroWalk {
    private mutating func take(_ count: Int) throws(AvroFailure) -> UnsafeRawBufferPointer {
        guard count <= bytes.count - at else { throw AvroFailure("the value is truncated") }
        defer { at += count }
        return UnsafeRawBufferPointer(rebasing: bytes[at..<at + count])
    }

    private mutating func counted() throws(AvroFailure) -> UnsafeRawBufferPointer {
        let count = try long()
        guard count >= 0 else { throw AvroFailure("its length is negative") }
        return try take(Int(count))
    }

    private mutating func four() throws(AvroFailure) -> UInt32 {
        UInt32(littleEndian: try take(4).loadUnaligned(as: UInt32.self))
    }

    private mutating func eight() throws(AvroFailure) -> UInt64 {
        UInt64(littleEndian: try take(8).loadUnaligned(as: UInt64.self))
    }

    private mutating func whole(_ type: TypePointer) throws(AvroFailure) -> Int64 {
        let value = try long()
        guard type.pointee.isLong || Int32(exactly: value) != nil else {
            throw AvroFailure("\(value) does not fit in an int")
        }
        return value
    }

    /// Reads a zigzag varint. Each byte holds seven bits, least significant first, and the lowest bit of the result is
    /// the sign.
    private mutating func long() throws(AvroFailure) -> Int64 {
        // Most values fit in one byte.
        if at < bytes.count, bytes[at] < 0x80 {
            let byte = Int64(bytes[at])
            at += 1
            return byte >> 1 ^ -(byte & 1)
        }
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while at < bytes.count {
            let byte = bytes[at]
            at += 1
            if shift == 63 && byte > 1 { throw AvroFailure("a number is longer than 64 bits") }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return Int64(bitPattern: value >> 1) ^ -Int64(bitPattern: value & 1) }
            shift += 7
        }
        throw AvroFailure("the value is truncated")
    }
}

// MARK: JSON

extension AvroWalk {
    private func append(_ name: Range<Int>) {
        text.append(contentsOf: UnsafeRawBufferPointer(start: names + name.lowerBound, count: name.count))
    }

    /// Returns a name without its quotes, for error messages.
    private func name(_ name: Range<Int>) -> String {
        String(decoding: UnsafeBufferPointer(start: names + name.lowerBound + 1, count: name.count - 2), as: UTF8.self)
    }

    private func string(_ value: UnsafeRawBufferPointer) throws(AvroFailure) {
        guard AvroWalk.isASCII(value) || String(validating: value, as: UTF8.self) != nil else {
            throw AvroFailure("the string is not valid UTF-8")
        }
        text.appendJSON(value)
    }

    private static func isASCII(_ text: UnsafeRawBufferPointer) -> Bool {
        var (at, all) = (0, UInt64(0))
        while at + 8 <= text.count {
            all |= text.loadUnaligned(fromByteOffset: at, as: UInt64.self)
            at += 8
        }
        while at < text.count {
            all |= UInt64(text[at])
            at += 1
        }
        return all & 0x8080_8080_8080_8080 == 0
    }

    /// Appends the shortest digits that round-trip. NaN and infinity are written as strings, because JSON has no
    /// numbers for them.
    private func real<Number: BinaryFloatingPoint & LosslessStringConvertible>(_ value: Number) {
        if value.isFinite { text.append(text: value.description) } else { text.appendJSON(value.description) }
    }

    private func base64(_ value: UnsafeRawBufferPointer) {
        text.append(UInt8(ascii: "\""))
        Base64.append(value, to: text)
        text.append(UInt8(ascii: "\""))
    }

    private func uuid(_ value: UnsafeRawBufferPointer) {
        text.append(UInt8(ascii: "\""))
        for (place, byte) in value.enumerated() {
            if [4, 6, 8, 10].contains(place) { text.append(UInt8(ascii: "-")) }
            text.appendHexadecimal(byte)
        }
        text.append(UInt8(ascii: "\""))
    }

    private mutating func bigDecimal() throws(AvroFailure) {
        let whole = try counted()
        let end = at
        at -= whole.count
        let number = try counted()
        let scale = try long()
        if at != end { throw AvroFailure("its length is wrong") }
        decimal(number, Int(scale))
    }

    /// Appends a decimal with all of its digits. A value that is too long to be money is appended as base64 instead.
    private func decimal(_ number: UnsafeRawBufferPointer, _ scale: Int) {
        if !BinaryDecimal.append(number, scale: scale, to: text) { base64(number) }
    }

    private func time(_ value: Int64, _ type: AvroSchema.AvroType) {
        text.append(UInt8(ascii: "\""))
        switch type.form {
        case .date:
            // The day count is a 32-bit int, so converting it to milliseconds cannot overflow.
            CivilTime.append(value * CivilTime.millisecondsPerDay, to: text)
            text.cut(to: text.count - "T00:00:00.000Z".utf8.count)
        case .timeOfDay:
            let seconds = Int64(value.magnitude / UInt64(type.perSecond) % 86_400)
            text.appendDecimal(seconds / 3_600, digits: 2)
            text.append(UInt8(ascii: ":"))
            text.appendDecimal(seconds / 60 % 60, digits: 2)
            text.append(UInt8(ascii: ":"))
            text.appendDecimal(seconds % 60, digits: 2)
        default:
            CivilTime.append(CivilTime.floorDivide(value, type.perSecond / 1_000), to: text)
            if type.form == .localTime { text.cut(to: text.count - 1) }
        }
        text.append(UInt8(ascii: "\""))
    }
}
