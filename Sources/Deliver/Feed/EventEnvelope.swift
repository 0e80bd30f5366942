// Parses one of rfmd's own CloudEvents, in structured or binary mode (docs/events/subscribe.md). Each reader then takes
// the members that it needs from `data`.
import Codec
import Intake
import Model
import Worker

/// An envelope is valid until its document reads again, or its record is released.
package struct EventEnvelope {
    package let id: String
    package let type: String
    package let kind: EventType
    package let data: Node
    /// The whole event in structured mode, or only its data in binary mode.
    package let root: Node

    /// Returns nil if the value is not one of rfmd's events. Only binary mode needs `headers`.
    package init?(_ value: UnsafeRawBufferPointer?, _ document: Document, headers: () -> [RecordHeader] = { [] }) {
        guard let value, let root = document.read(value) else { return nil }
        let data = root.member("data")
        let headers = data == nil ? headers() : []
        func attribute(_ name: StaticString) -> String? {
            data == nil ? headers.value("ce_\(name)").map { String(decoding: $0, as: UTF8.self) } : root.string(name)
        }
        guard let id = attribute("id"), let type = attribute("type"), let kind = EventType(name: type) else {
            return nil
        }
        (self.id, self.type, self.kind, self.data, self.root) = (id, type, kind, data ?? root, root)
    }

    /// Converts a binary-mode CloudEvent into the bytes that it would have in structured mode.
    package static func structured(data: UnsafeRawBufferPointer, headers: [RecordHeader]) -> [UInt8] {
        let json = ByteBuffer(capacity: data.count + 512)
        json.append(contentsOf: "{")
        for name in ["specversion", "id", "source", "type", "subject", "time", "datacontenttype", "partitionkey"] {
            guard let value = headers.value(name == "datacontenttype" ? "content-type" : "ce_\(name)") else { continue }
            json.append(text: "\"\(name)\":")
            value.withUnsafeBytes { json.appendJSON($0) }
            json.append(contentsOf: ",")
        }
        json.append(contentsOf: "\"data\":")
        json.append(contentsOf: data)
        json.append(contentsOf: "}")
        return json.array
    }
}

extension [RecordHeader] {
    /// Returns the value of the last header called `name`.
    package func value(_ name: String) -> [UInt8]? { last { $0.name == name }?.value }
}

extension Node {
    /// Returns the member called `name` as a timestamp in ms, or nil if it is missing or invalid.
    package func time(_ name: StaticString) -> Int64? {
        member(name).flatMap { $0.isString ? CivilTime.parse($0.bytes) : nil }
    }
}
