// Tells from an input's mapping what its records supply, so that `rfmd init` and `rfmd add` can declare it.
import Config
import Import
import Model
import Settings

extension InputSettings {
    private var mappings: [MappingSettings] { [intake?.inlineMapping, intake?.format].compactMap(\.self) }

    package func supplies(_ field: String) -> Bool {
        fields[field] != nil
            || mappings.flatMap { [$0.fields] + $0.events.map(\.fields) }.contains { $0[field]?.isEmpty == false }
    }

    /// A feedback event can be an unsubscribe, which refuses every consent. Native events do not count: they could carry
    /// opt-outs, but every new shop has such an input that nobody uses.
    package func supplies(consent name: String) -> Bool {
        supplies(MappingSettings.attributePrefix + name)
            || formatRole != .events && mappings.flatMap(\.events).contains { $0.kind == "feedback" }
    }
}

extension PortraitSchema {
    /// This schema with the usual consent, unless it has one. Without a consent, rfmd cannot record opt-outs. Customers
    /// who have stated nothing stay contactable, because a new configuration does not set `requires_consent`.
    package var withConsent: PortraitSchema {
        fields(of: .consent).isEmpty ? adding(PortraitSchema(attributes: [.init("marketing", .consent)])) : self
    }
}

extension Settings {
    package var hasSourceOfOptOuts: Bool {
        schema.attributes.contains { consent in
            consent.type == .consent && inputs.contains { $0.supplies(consent: consent.name) }
        }
    }
}
