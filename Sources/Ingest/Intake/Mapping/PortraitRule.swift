// Determines where a mapping rule finds portrait data in a record. Portrait data consists of attributes (facts about a
// customer), dimensions (facts about an order) and the action of a click, such as `cart`. Only the names that the
// configuration declares are read.
import Model

extension SourceMapping {
    /// A source of portrait data. The source is ignored unless the `PortraitSchema` declares its name.
    package struct PortraitSource: Sendable {
        package enum Target: Sendable, Equatable {
            case attribute(String)
            case dimension(String)
            /// The source's paths lead to objects whose members are looked up by the declared names.
            case anyAttribute, anyDimension
            case action
        }

        package var target: Target
        package var source: Source
        /// True if no later source of the target is tried.
        package var isLast = false

        package init(_ target: Target, _ source: Source) { (self.target, self.source) = (target, source) }
    }
}

struct PortraitRule: Sendable {
    struct Entry {
        var name: String
        var type = PortraitSchema.AttributeType.text
        var sources: [SourceMapping.Source]
    }

    private(set) var attributes: [Entry] = []
    private(set) var dimensions: [Entry] = []
    private(set) var action: [SourceMapping.Source] = []
    /// Where the record may have the customer's email address, whether or not `email` is declared.
    private(set) var addresses: [SourceMapping.Source] = []
    /// Where an order's own properties may have the address that was given at the checkout.
    private(set) var checkoutAddresses: [SourceMapping.Source] = []

    init(_ event: SourceMapping.Event, _ schema: PortraitSchema) {
        typealias Target = SourceMapping.PortraitSource.Target
        func sources(_ name: String, _ namedTarget: Target, _ wildcardTarget: Target) -> [SourceMapping.Source] {
            let last = event.portrait.firstIndex { $0.isLast && $0.target == namedTarget }
            return event.portrait.prefix(last.map { $0 + 1 } ?? .max).compactMap { candidate in
                if candidate.target == namedTarget { return candidate.source }
                guard candidate.target == wildcardTarget, case .at(let objects, let options) = candidate.source else {
                    return nil
                }
                return .at(objects.compactMap { try? RecordPath("\($0.text == "/" ? "" : $0.text)/\(name)") }, options)
            }
        }
        attributes = schema.attributes.map {
            Entry(name: $0.name, type: $0.type, sources: sources($0.name, .attribute($0.name), .anyAttribute))
        }
        let contacts = attributes.filter { $0.type == .contact && $0.name != "email" }
        addresses = sources("email", .attribute("email"), .anyAttribute) + contacts.flatMap(\.sources)
        if event.kind == .purchase || event.kind == .order {
            checkoutAddresses = sources("email", .dimension("email"), .anyDimension)
            dimensions = schema.dimensions.map { Entry(name: $0, sources: sources($0, .dimension($0), .anyDimension)) }
        }
        if event.kind == .click && !schema.actions.isEmpty {
            action = sources("action", .action, .action)
        }
    }

    var sources: [SourceMapping.Source] { (attributes + dimensions).flatMap(\.sources) + action }
    var paths: [RecordPath] { sources.flatMap(\.paths) }
}
