// Converts a stored portrait back into event data, so that rules that read portraits can be replayed over rebuilt
// events. A portrait holds a customer's attributes and their order dimensions, such as categories. Attributes always
// have their current values, because the state keeps no earlier ones.
import Engine
import Model
import Rules

struct RebuiltPortrait {
    private var attributes: [UInt8] = []
    /// The encoded dimensions of each order, by order time.
    private var orders: [Int64: [[UInt8]]] = [:]

    /// Reads the customer's portrait. The result is empty unless `isNeeded` is true.
    init(_ ordinal: Int, _ reader: CustomerReader, isNeeded: Bool) {
        guard isNeeded else { return }
        let (portrait, schema, buffer) = (reader.portrait(of: ordinal), reader.query.rules.schema, ByteBuffer())
        for (field, attribute) in schema.attributes.enumerated() where attribute.type != .contact {
            guard let value = portrait.attribute(field) else { continue }
            if attribute.type == .text {
                buffer.appendPortraitValue(.text, field: field, portrait.text(withCode: UInt32(value)))
            } else {
                withUnsafeBytes(of: value) { buffer.appendPortraitValue(.integer, field: field, $0) }
            }
        }
        attributes = buffer.array
        for order in portrait.orders {
            buffer.removeAll()
            for field in schema.dimensions.indices {
                for item in portrait.values(of: order, dimension: field) {
                    buffer.appendPortraitValue(.dimension, field: field, portrait.text(withCode: item.code))
                }
            }
            orders[order.time, default: []].append(buffer.array)
        }
    }

    /// Returns the portrait data for the next event. Only the first event gets the attributes.
    mutating func take(orderAt time: Int64?) -> [UInt8] {
        defer { attributes = [] }
        return attributes + (time.flatMap { orders[$0]?.popLast() } ?? [])
    }
}
