// Converts Avro's binary encoding to JSON, using the writer's schema.
import Codec
import Model

/// Decodes the values of one schema. Not thread-safe.
///
/// Decimals become numbers, times and enums become strings, a union becomes the value of its branch, and bytes become
/// base64. Fields keep their names, so a mapping can address them as in any other JSON.
package final class AvroReader {
    private let schema: AvroTable

    /// With `hasLocalConnectTimestamps`, Kafka Connect's `Timestamp` is read as a time without a zone.
    package init(_ schema: RegisteredSchema, hasLocalConnectTimestamps: Bool = false) throws(AvroFailure) {
        self.schema = AvroTable(try AvroSchema(schema, hasLocalConnectTimestamps: hasLocalConnectTimestamps))
    }

    /// Appends the JSON for one value, which must occupy all of `bytes`. On failure, any partial output stays in the
    /// buffer.
    package func json(_ bytes: UnsafeRawBufferPointer, into text: ByteBuffer) throws(AvroFailure) {
        var decoder = AvroDecoder(schema: schema, bytes: bytes, text: text)
        try decoder.value(schema.root, depth: 1)
        if decoder.cursor != bytes.count {
            let unread = bytes.count - decoder.cursor
            throw AvroFailure("\(unread.counted("byte remains", "bytes remain")) after the value")
        }
    }
}

/// A schema in unmanaged memory. Every decoded value needs a schema lookup, and this keeps those lookups free of
/// reference counting.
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

/// The decoder state for one value.
private struct AvroDecoder {
    let types: UnsafePointer<AvroSchema.AvroType>
    let parts: UnsafePointer<AvroSchema.Part>
    let names: UnsafePointer<UInt8>
    let bytes: UnsafeRawBufferPointer
    let text: ByteBuffer
    var cursor = 0
    /// The output size limit. Without it, zero-length array items could exhaust memory.
    private let maxOutputBytes: Int
    /// The number of output bytes allowed per input byte. A one-byte boolean may have a 30-byte field name.
    private static let maxExpansion = 32

    /// The caller must keep `schema` alive.
    init(schema: AvroTable, bytes: UnsafeRawBufferPointer, text: ByteBuffer) {
        (types, parts, names) = (UnsafePointer(schema.types), UnsafePointer(schema.parts), UnsafePointer(schema.names))
        (self.bytes, self.text) = (bytes, text)
        maxOutputBytes = text.count + Limits.avroTextBytes + AvroDecoder.maxExpansion * bytes.count
    }

    mutating func value(_ typeIndex: Int, depth: Int) throws(AvroFailure) {
        let type = types + typeIndex
        if text.count > maxOutputBytes {
            throw AvroFailure("the decoded value is too large for \(bytes.count.counted("byte")) of input")
        }
        switch type.pointee.form {
        case .null: text.append(contentsOf: "null")
        case .boolean: text.append(contentsOf: try take(1)[0] == 0 ? "false" : "true")
        case .int, .long: text.appendDecimal(try readInteger(type))
        case .float: appendFloat(Float(bitPattern: try readUInt32()))
        case .double: appendFloat(Double(bitPattern: try readUInt64()))
        case .bytes: base64(try readLengthPrefixed())
        case .string: try string(try readLengthPrefixed())
        case .localTimeText: try string(TimeText.withoutUTCDesignator(try readLengthPrefixed()))
        case .fixed: base64(try take(type.pointee.size))
        case .enumeration: append(parts[try readChoiceIndex(type)].name)
        case .array: try items(type, depth)
        case .map: try entries(type, depth)
        case .union: try value(parts[try readChoiceIndex(type)].type, depth: depth)
        case .record: try record(type, depth)
        case .date, .timeOfDay, .timestamp, .localTime: time(try readInteger(type), type.pointee)
        case .decimal: decimal(try readLengthPrefixed(), type.pointee.scale)
        case .fixedDecimal: decimal(try take(type.pointee.size), type.pointee.scale)
        case .bigDecimal: try bigDecimal()
        case .variableDecimal:
            let scale = try readInteger(types + parts[type.pointee.parts.lowerBound].type)
            decimal(try readLengthPrefixed(), Int(scale))
        case .fixedUUID: uuid(try take(16))
        }
    }
}

// MARK: Complex types

extension AvroDecoder {
    private typealias TypePointer = UnsafePointer<AvroSchema.AvroType>

    private func nestedDepth(_ depth: Int) throws(AvroFailure) -> Int {
        if depth >= Limits.jsonDepth {
            throw AvroFailure("the value is nested more than \(Limits.jsonDepth) levels deep")
        }
        return depth + 1
    }

    private mutating func record(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let innerDepth = try nestedDepth(depth)
        text.append(UInt8(ascii: "{"))
        let fields = type.pointee.parts
        for index in fields {
            let field = parts + index
            if index > fields.lowerBound { text.append(UInt8(ascii: ",")) }
            append(field.pointee.name)
            text.append(UInt8(ascii: ":"))
            do throws(AvroFailure) { try value(field.pointee.type, depth: innerDepth) } catch {
                throw error.prefixed("/" + name(field.pointee.name))
            }
        }
        text.append(UInt8(ascii: "}"))
    }

    private mutating func items(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let innerDepth = try nestedDepth(depth)
        let item = parts[type.pointee.parts.lowerBound].type
        text.append(UInt8(ascii: "["))
        var isFirst = true
        while let count = try readBlockCount() {
            for _ in 0..<count {
                if !isFirst { text.append(UInt8(ascii: ",")) }
                isFirst = false
                try value(item, depth: innerDepth)
            }
        }
        text.append(UInt8(ascii: "]"))
    }

    private mutating func entries(_ type: TypePointer, _ depth: Int) throws(AvroFailure) {
        let innerDepth = try nestedDepth(depth)
        let item = parts[type.pointee.parts.lowerBound].type
        text.append(UInt8(ascii: "{"))
        var isFirst = true
        while let count = try readBlockCount() {
            for _ in 0..<count {
                if !isFirst { text.append(UInt8(ascii: ",")) }
                isFirst = false
                try string(try readLengthPrefixed())
                text.append(UInt8(ascii: ":"))
                try value(item, depth: innerDepth)
            }
        }
        text.append(UInt8(ascii: "}"))
    }

    /// Returns the number of items in the next block, or nil after the last block. A negative count is followed by the
    /// block's size in bytes, which is only needed to skip the block.
    private mutating func readBlockCount() throws(AvroFailure) -> UInt64? {
        let count = try readLong()
        if count < 0 { _ = try readLong() }
        return count == 0 ? nil : count.magnitude
    }

    private mutating func readChoiceIndex(_ type: TypePointer) throws(AvroFailure) -> Int {
        let choice = try readLong()
        let choices = type.pointee.parts
        guard choice >= 0, choice < choices.count else {
            throw AvroFailure("union or enum index \(choice) is out of range for \(choices.count.counted("choice"))")
        }
        return choices.lowerBound + Int(choice)
    }
}

// MARK: Bytes

extension AvroDecoder {
    private mutating func take(_ count: Int) throws(AvroFailure) -> UnsafeRawBufferPointer {
        guard count <= bytes.count - cursor else { throw AvroFailure("the value is truncated") }
        defer { cursor += count }
        return UnsafeRawBufferPointer(rebasing: bytes[cursor..<cursor + count])
    }

    private mutating func readLengthPrefixed() throws(AvroFailure) -> UnsafeRawBufferPointer {
        let count = try readLong()
        guard count >= 0 else { throw AvroFailure("the length prefix is negative") }
        return try take(Int(count))
    }

    private mutating func readUInt32() throws(AvroFailure) -> UInt32 {
        UInt32(littleEndian: try take(4).loadUnaligned(as: UInt32.self))
    }

    private mutating func readUInt64() throws(AvroFailure) -> UInt64 {
        UInt64(littleEndian: try take(8).loadUnaligned(as: UInt64.self))
    }

    private mutating func readInteger(_ type: TypePointer) throws(AvroFailure) -> Int64 {
        let value = try readLong()
        guard type.pointee.isLong || Int32(exactly: value) != nil else {
            throw AvroFailure("\(value) does not fit in an int")
        }
        return value
    }

    /// Reads a zigzag varint. Each byte holds seven bits, least significant first, and the lowest bit of the result is
    /// the sign.
    private mutating func readLong() throws(AvroFailure) -> Int64 {
        // Most values fit in one byte.
        if cursor < bytes.count, bytes[cursor] < 0x80 {
            let byte = Int64(bytes[cursor])
            cursor += 1
            return byte >> 1 ^ -(byte & 1)
        }
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while cursor < bytes.count {
            let byte = bytes[cursor]
            cursor += 1
            if shift == 63 && byte > 1 { throw AvroFailure("a number is longer than 64 bits") }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return Int64(bitPattern: value >> 1) ^ -Int64(bitPattern: value & 1) }
            shift += 7
        }
        throw AvroFailure("the value is truncated")
    }
}

// MARK: JSON

extension AvroDecoder {
    private func append(_ name: Range<Int>) {
        text.append(contentsOf: UnsafeRawBufferPointer(start: names + name.lowerBound, count: name.count))
    }

    /// Returns a name without its quotes, for error messages.
    private func name(_ name: Range<Int>) -> String {
        String(decoding: UnsafeBufferPointer(start: names + name.lowerBound + 1, count: name.count - 2), as: UTF8.self)
    }

    private func string(_ value: UnsafeRawBufferPointer) throws(AvroFailure) {
        guard AvroDecoder.isASCII(value) || String(validating: value, as: UTF8.self) != nil else {
            throw AvroFailure("the string is not valid UTF-8")
        }
        text.appendJSON(value)
    }

    private static func isASCII(_ text: UnsafeRawBufferPointer) -> Bool {
        var (cursor, combinedBits) = (0, UInt64(0))
        while cursor + 8 <= text.count {
            combinedBits |= text.loadUnaligned(fromByteOffset: cursor, as: UInt64.self)
            cursor += 8
        }
        while cursor < text.count {
            combinedBits |= UInt64(text[cursor])
            cursor += 1
        }
        return combinedBits & 0x8080_8080_8080_8080 == 0
    }

    /// Appends the shortest digits that round-trip. NaN and infinity are written as strings, because JSON numbers
    /// cannot represent them.
    private func appendFloat<Number: BinaryFloatingPoint & LosslessStringConvertible>(_ value: Number) {
        if value.isFinite { text.append(text: value.description) } else { text.appendJSON(value.description) }
    }

    private func base64(_ value: UnsafeRawBufferPointer) {
        text.append(UInt8(ascii: "\""))
        Base64.append(value, to: text)
        text.append(UInt8(ascii: "\""))
    }

    private func uuid(_ value: UnsafeRawBufferPointer) {
        text.append(UInt8(ascii: "\""))
        text.appendUUID(value)
        text.append(UInt8(ascii: "\""))
    }

    private mutating func bigDecimal() throws(AvroFailure) {
        let encoded = try readLengthPrefixed()
        let end = cursor
        cursor -= encoded.count
        let number = try readLengthPrefixed()
        let scale = try readLong()
        if cursor != end { throw AvroFailure("the big-decimal's length does not match its contents") }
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
            text.truncate(to: text.count - "T00:00:00.000Z".utf8.count)
        case .timeOfDay:
            let seconds = Int64(value.magnitude / UInt64(type.unitsPerSecond) % 86_400)
            text.appendDecimal(seconds / 3_600, digits: 2)
            text.append(UInt8(ascii: ":"))
            text.appendDecimal(seconds / 60 % 60, digits: 2)
            text.append(UInt8(ascii: ":"))
            text.appendDecimal(seconds % 60, digits: 2)
        default:
            CivilTime.append(CivilTime.floorDivide(value, type.unitsPerSecond / 1_000), to: text)
            if type.form == .localTime { text.truncate(to: text.count - 1) }
        }
        text.append(UInt8(ascii: "\""))
    }
}
