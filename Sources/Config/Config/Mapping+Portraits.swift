// Adds the JSON paths of portrait data to the mapping of a directly read input. Portrait data consists of the declared
// customer attributes, order dimensions and click actions.
import Codec
import Model
import Settings

extension Mapping {
    /// Returns a copy of this mapping that also reads the portrait data of `input`. If `schema` is empty, no extra
    /// fields are read.
    func readingPortraits(_ schema: PortraitSchema, of input: InputSettings) -> Mapping {
        var mapping = self
        var profileName: String? = "profile"
        switch input.format {
        case .native: mapping.portrait = PortraitMapping(schema)
        case .cloudevents: mapping.portrait = PortraitMapping(schema, under: ["/data", ""])
        case .debezium: mapping.portrait = PortraitMapping(schema, under: ["/payload/after", "/after"])
        case .segment, .rudderstack:
            mapping.portrait = .segment(schema)
            profileName = input.kindSelector == nil ? "identify" : nil
        case .mapped: profileName = nil
        }
        mapping.portrait.override(schema, with: input.fields)
        if schema.attributes.isEmpty {
            mapping.kinds = mapping.kinds.filter { $0.value != .profile }
            return mapping
        }
        if let profileName, input.kinds["profile"] == nil, mapping.kinds[profileName] == nil {
            mapping.kinds[profileName] = .profile
        }
        if mapping.kinds["identify"] == .profile, mapping.skippedValues.remove("identify") != nil {
            // An identify call has no event name.
            mapping.kindSource = .pointers(["/event", "/type"])
        }
        return mapping
    }
}

extension PortraitMapping {
    /// The traits and properties that Segment's specification names differently from rfmd.
    private static let segmentTraits = [
        "region": ["address/state"], "city": ["address/city"], "country": ["address/country"], "born": ["birthday"],
        "joined": ["createdAt", "created_at"],
    ]
    private static let segmentProperties = [
        "category": ["products/*/category"], "store": ["affiliation"],
        "product": ["products/*/name", "products/*/sku", "products/*/product_id"],
    ]
    private static let segmentActions = [
        "product viewed": "view", "viewed product": "view", "product added": "cart", "added product": "cart",
        "product shared": "share", "product reviewed": "review",
    ]

    fileprivate static func segment(_ schema: PortraitSchema) -> PortraitMapping {
        var mapping = PortraitMapping()
        for attribute in schema.attributes {
            let traits = (segmentTraits[attribute.name] ?? []) + [attribute.name]
            let parents = ["/traits", "/context/traits"]
            mapping.attributes[attribute.name] = .pointers(traits.flatMap { trait in parents.map { "\($0)/\(trait)" } })
        }
        for name in schema.dimensions {
            mapping.dimensions[name] = .pointers(((segmentProperties[name] ?? []) + [name]).map { "/properties/\($0)" })
        }
        if !schema.actions.isEmpty { mapping.action = .pointers(["/event"]) }
        mapping.actionWords = segmentActions.filter { schema.actions.contains($0.value) }
        return mapping
    }

    /// For each declared name that appears in the input's `fields`, replaces the format's source with the input's.
    fileprivate mutating func override(_ schema: PortraitSchema, with fields: [String: InputSettings.FieldSource]) {
        func source(_ key: String) -> Mapping.Source? {
            switch fields[key] {
            case nil: nil
            case .pointer(let pointer)?: .pointers([pointer.value])
            case .constant(let text)?: .constant(text.value)
            }
        }
        for name in schema.attributes.map(\.name) {
            let short = MappingSettings.shortNames.contains(name) ? source(name) : nil
            if let own = source(MappingSettings.attributePrefix + name) ?? short { attributes[name] = own }
        }
        for name in schema.dimensions { if let own = source(name) { dimensions[name] = own } }
        if !schema.actions.isEmpty, let own = source("action") { action = own }
    }
}
