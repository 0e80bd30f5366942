// Describes where a topic's records hold the data for a portrait, which is rfmd's profile of a customer
// (docs/rules/portraits.md). That data consists of the customer's attributes, an order's dimensions, such as its
// category, and a click's action, such as `cart`.
import Model

/// The mapping lists only the names that the configuration declares, so it is empty if portraits are not used.
package struct PortraitMapping: Sendable, Equatable {
    /// The source of each attribute and each dimension, by name. A dimension's pointer may refer to an array. The
    /// pointer may also contain one `*` wildcard for the array index, followed by member names: `/line_items/*/sku`.
    package var attributes: [String: Mapping.Source] = [:]
    package var dimensions: [String: Mapping.Source] = [:]
    package var action: Mapping.Source?
    /// Maps lower-case record values to actions. A declared action's own name is always accepted and need not be
    /// listed.
    package var actionWords: [String: String] = [:]

    package init() {}

    /// Creates the mapping for the native field names under each of the prefixes.
    package init(_ schema: PortraitSchema, under prefixes: [String] = [""]) {
        func source(_ path: String) -> Mapping.Source { .pointers(prefixes.map { "\($0)/\(path)" }) }
        for attribute in schema.attributes { attributes[attribute.name] = source("attributes/\(attribute.name)") }
        for dimension in schema.dimensions { dimensions[dimension] = source(dimension) }
        if !schema.actions.isEmpty { action = source("action") }
    }

    /// The native paths of attributes, up to the name. A true consent at any other path is only implied, because other
    /// systems repeat it in every record.
    package static func grantParents(isCloudEvents: Bool) -> [String] {
        ["/attributes/"] + (isCloudEvents ? ["/data/attributes/", "/data_base64/attributes/"] : [])
    }

    package var isEmpty: Bool { self == PortraitMapping() }

    /// The maximum total number of JSON pointers in a portrait mapping.
    package static let maxPointers = 256

    package var pointers: [String] {
        (Array(attributes.values) + dimensions.values + (action.map { [$0] } ?? [])).flatMap { source -> [String] in
            if case .pointers(let pointers) = source { pointers } else { [] }
        }
    }

    func append(to buffer: ByteBuffer) {
        for sources in [
            attributes, dimensions, action.map { ["": $0] } ?? [:], actionWords.mapValues { .constant($0) },
        ] {
            buffer.append(UInt32(sources.count))
            for (name, source) in sources.sorted(by: { $0.key < $1.key }) {
                buffer.appendLengthPrefixed(name)
                buffer.appendSource(source)
            }
        }
    }

    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        func sources() throws(ByteReader.CorruptDataError) -> [String: Mapping.Source] {
            var sources: [String: Mapping.Source] = [:]
            for _ in 0..<(try reader.read(UInt32.self)) {
                let name = try reader.readString()
                sources[name] = try reader.readSource()
            }
            return sources
        }
        (attributes, dimensions, action) = (try sources(), try sources(), try sources()[""])
        actionWords = try sources().compactMapValues { if case .constant(let name) = $0 { name } else { nil } }
    }
}

extension Mapping {
    /// Returns a copy of this mapping that also reads the native portrait fields that `schema` declares. If there are
    /// any attributes, it reads profile events too.
    package func readingNativePortraits(_ schema: PortraitSchema, under prefixes: [String] = [""]) -> Mapping {
        var mapping = self
        mapping.portrait = PortraitMapping(schema, under: prefixes)
        if !schema.attributes.isEmpty, mapping.kinds["profile"] == nil { mapping.kinds["profile"] = .profile }
        return mapping
    }
}
