// The attributes, order dimensions and click actions that a configuration declares. Together they make up a customer's
// portrait, or profile (docs/rules/portraits.md). Other code refers to each name by its index in these lists. That
// index is called a field.

package struct PortraitSchema: Sendable, Hashable {
    package enum AttributeType: String, Sendable, CaseIterable {
        case text, date, number, flag, consent
        /// Personal data, such as a name or an address. It must never reach a rule, an event, a log or a metric.
        case contact

        package var isText: Bool { self == .text || self == .contact }
    }

    package struct Attribute: Sendable, Hashable {
        package var name: String
        package var type: AttributeType

        package init(_ name: String, _ type: AttributeType) { (self.name, self.type) = (name, type) }
    }

    package var attributes: [Attribute]
    /// The names of the properties that describe an order, such as `category`.
    package var dimensions: [String]
    /// The names of the click actions, such as `cart` for adding to the cart.
    package var actions: [String]

    package init(attributes: [Attribute] = [], dimensions: [String] = [], actions: [String] = []) {
        (self.attributes, self.dimensions, self.actions) = (attributes, dimensions, actions)
    }

    package var isEmpty: Bool { attributes.isEmpty && dimensions.isEmpty && actions.isEmpty }

    package func field(ofAttribute name: String) -> Int? { attributes.firstIndex { $0.name == name } }

    /// Returns the fields of all attributes of one type.
    package func fields(of type: AttributeType) -> [Int] { attributes.indices.filter { attributes[$0].type == type } }

    /// Names that are not allowed for dimensions, because filters or native events use them for something else.
    package static let reservedDimensions: Set<String> = [
        "hour", "weekday", "has", "in", "true", "false", "type", "event_id", "customer_id", "order_id", "amount",
        "currency", "occurred_at", "status", "updated_at", "returned", "attributes", "action", "excluded",
        "attributes_in", "dimensions_in",
    ]

    /// Returns true if `name` starts with a letter and consists of at most 64 lower-case letters, digits and
    /// underscores.
    package static func isName(_ name: String) -> Bool {
        guard let first = name.utf8.first, name.utf8.count <= 64, (0x61...0x7A).contains(first) else { return false }
        return name.utf8.allSatisfy { (0x61...0x7A).contains($0) || (0x30...0x39).contains($0) || $0 == 0x5F }
    }

    package var isValid: Bool {
        let lists = [
            (attributes.map(\.name), Limits.attributes), (dimensions, Limits.dimensions), (actions, Limits.actions),
        ]
        return PortraitSchema.reservedDimensions.isDisjoint(with: dimensions)
            && lists.allSatisfy { names, limit in
                names.count <= limit && Set(names).count == names.count && names.allSatisfy(PortraitSchema.isName)
            }
    }
}
