// Formats records as one line each. Their contents are untrusted and may be printed to a terminal, so they are escaped.
import Codec
import Intake
import Model
import Worker

struct RecordLines {
    private let document = Document()
    private let json = ByteBuffer()

    /// Appends a value unchanged if it is one line of plain text. Otherwise JSON becomes equal JSON, and anything else
    /// becomes a JSON string.
    func appendValue(_ value: UnsafeRawBufferPointer?, to buffer: ByteBuffer) {
        guard let value else { return buffer.append(contentsOf: "null\n") }
        if Self.isPlainLine(value) {
            buffer.append(contentsOf: value)
            buffer.append(contentsOf: "\n")
        } else if document.read(value) != nil {
            Self.appendLine(json: value, to: buffer)
        } else {
            json.removeAll()
            json.appendJSON(String(decoding: value, as: UTF8.self))
            Self.appendLine(json: json.bytes, to: buffer)
        }
    }

    /// Appends all of a record, without loss. `position` is where to resume after it.
    func appendEnvelope(_ record: CopiedRecord, partition: Int32, position: String, to buffer: ByteBuffer) {
        json.removeAll()
        json.append(text: "{\"partition\":\(partition),\"offset\":\(record.offset),\"timestamp\":")
        json.appendTimestamp(record.timestamp)
        json.appendMember("key", record.key)
        json.appendMember(headers: record.headers)
        json.appendMember("value", record.value)
        json.append(text: ",\"position\":\"\(position)\"}")
        Self.appendLine(json: json.bytes, to: buffer)
    }

    private static func isPlainLine(_ bytes: UnsafeRawBufferPointer) -> Bool {
        if bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) { return true }
        return String(validating: bytes, as: UTF8.self)?.unicodeScalars.contains(where: \.isTerminalControl) == false
    }

    /// Valid JSON has tabs and line breaks only between its values, and other control characters only in its strings.
    private static func appendLine(json: UnsafeRawBufferPointer, to buffer: ByteBuffer) {
        defer { buffer.append(contentsOf: "\n") }
        if isPlainLine(json) { return buffer.append(contentsOf: json) }
        for scalar in String(decoding: json, as: UTF8.self).unicodeScalars
        where !"\t\n\r".unicodeScalars.contains(scalar) {
            guard scalar.isTerminalControl else {
                for byte in scalar.utf8 { buffer.append(byte) }
                continue
            }
            for unit in scalar.utf16 {
                buffer.append(contentsOf: "\\u")
                buffer.appendHexadecimal(UInt8(unit >> 8))
                buffer.appendHexadecimal(UInt8(unit & 0xFF))
            }
        }
    }
}

extension ByteBuffer {
    /// Appends a comma and a JSON member. Valid UTF-8 becomes a string, and other bytes are written in hexadecimal under
    /// the key `NAME_hex`.
    func appendMember(_ name: String, _ bytes: [UInt8]?) {
        guard let bytes else { return append(text: ",\"\(name)\":null") }
        if let text = String(validating: bytes, as: UTF8.self) {
            append(text: ",\"\(name)\":")
            appendJSON(text)
        } else {
            append(text: ",\"\(name)_hex\":\"")
            for byte in bytes { appendHexadecimal(byte) }
            append(contentsOf: "\"")
        }
    }

    /// Appends a comma and the member `headers`. It is an array, because a name may occur twice.
    func appendMember(headers: [RecordHeader]) {
        append(contentsOf: ",\"headers\":[")
        for (number, header) in headers.enumerated() {
            append(contentsOf: number == 0 ? "{\"name\":" : ",{\"name\":")
            appendJSON(header.name)
            appendMember("value", header.value)
            append(contentsOf: "}")
        }
        append(contentsOf: "]")
    }
}
