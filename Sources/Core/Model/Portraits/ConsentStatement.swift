// What a customer has said about a consent, and for which email address (docs/people/consent.md).

package struct ConsentStatement: Sendable {
    /// The raw value is that of a consent in a `PortraitUpdate`. A consent attribute holds one of the first three.
    package enum Kind: Int64, Sendable {
        case refused
        /// An explicit grant, which alone can lift a refusal.
        case granted
        /// A ticked box, or a flag that the source repeats in every record.
        case implied
        /// A double opt-in that has not been confirmed.
        case pending
        /// A double opt-in that has been confirmed, which the source repeats in every record.
        case confirmed

        /// Reads a trimmed word such as `true`, `unsubscribed` or `pending`.
        package init?(text: UnsafeRawBufferPointer) {
            guard let kind = PortraitValue.integer(text, as: .consent).flatMap(Kind.init) else { return nil }
            self = kind
        }
    }

    package var kind: Kind
    package var address: AddressDigest
    package var time: Int64

    package init(_ kind: Kind, address: AddressDigest = .absent, time: Int64) {
        (self.kind, self.address, self.time) = (kind, address, time)
    }

    /// Reads a `statement` item or a consent attribute. Returns nil if its value is neither.
    package init?(_ item: PortraitItem) {
        guard let kind = Kind(rawValue: item.value & 0xFF), let address = UInt32(exactly: item.value >> 8) else {
            return nil
        }
        self.init(kind, address: AddressDigest(rawValue: address), time: item.time)
    }

    package func item(field: Int) -> PortraitItem {
        PortraitItem(.statement, field: field, value: Int64(address.rawValue) << 8 | kind.rawValue, time: time)
    }

    /// The statement as the value of a consent attribute, or nil if it neither grants nor refuses.
    package func attribute(field: Int) -> PortraitItem? {
        if kind == .pending { return nil }
        return PortraitItem(
            .attribute, field: field, value: (kind == .confirmed ? .implied : kind).rawValue, time: time)
    }
}

extension PortraitItem {
    /// The value of an attribute, read as a consent.
    @inline(__always) package var consent: ConsentStatement.Kind? { ConsentStatement.Kind(rawValue: value) }
}

extension PortraitUpdate.Value {
    /// The value of an attribute, read as a consent. It is nil if the event clears the attribute.
    package var consent: ConsentStatement.Kind? { kind == .integer ? ConsentStatement.Kind(rawValue: integer) : nil }
}

extension Sequence<ConsentStatement> {
    /// Returns true if the statements grant their consent for an address, which is nil if addresses are not collected.
    /// The result does not depend on their order.
    package func grant(for address: AddressDigest?) -> Bool {
        func latest(_ kinds: ConsentStatement.Kind...) -> Int64? {
            lazy.filter { kinds.contains($0.kind) && ($0.address == .absent || $0.address == address ?? $0.address) }
                .map(\.time).max()
        }
        let (refusal, pending) = (latest(.refused), latest(.pending))
        if let grant = latest(.granted, .confirmed), grant > refusal ?? .min, grant >= pending ?? .min { return true }
        return refusal == nil && pending == nil && latest(.implied) != nil
    }
}

extension PortraitSchema {
    /// The contact attribute that holds a customer's email address.
    package var addressField: Int? {
        let contacts = fields(of: .contact)
        return contacts.first { attributes[$0].name == "email" }
            ?? contacts.first { attributes[$0].name.hasSuffix("mail") }
            ?? contacts.first { attributes[$0].name.contains("email") || attributes[$0].name.hasSuffix("mail_address") }
    }

    /// The consents whose grants belong to an email address. A consent's name says if it is about another channel.
    package var addressedConsents: [Int] {
        let channels: Set<Substring> = [
            "sms", "text", "phone", "call", "calls", "whatsapp", "wechat", "weixin", "wecom", "telegram", "viber",
            "push", "post", "postal",
        ]
        return fields(of: .consent).filter {
            attributes[$0].name.contains("mail") || channels.isDisjoint(with: attributes[$0].name.split(separator: "_"))
        }
    }
}

/// Says whose event an anonymous call is (docs/people/identity.md). The intake writes it into a call that has contacts
/// or consents, and the decoder passes it on as the first value of the `PortraitUpdate`.
package enum AnonymousCall: Int, CaseIterable, Sendable {
    /// The event's customer is the anonymous id itself.
    case own
    /// The anonymous id is an alias of the event's customer.
    case alias
    /// As `alias`, and the call gives only addresses that this customer does not use.
    case stranger

    /// No dimension can have this name.
    package static let key = "anonymous-call"

    package var name: String { self == .own ? "own" : self == .alias ? "alias" : "stranger" }

    /// The end of the native event's JSON.
    package var ending: String { #","\#(Self.key)":"\#(name)"}"# }
}

extension PortraitUpdate {
    package var anonymousCall: AnonymousCall? {
        var rest = self
        return rest.next().flatMap { $0.kind == .anonymousCall ? AnonymousCall(rawValue: $0.field) : nil }
    }

    /// Returns the address that the event gives in `field`, which is the schema's `addressField`.
    package func address(in field: Int?) -> AddressDigest? {
        first { $0.kind == .text && $0.field == field }.map { AddressDigest(of: $0.bytes) }
    }

    package var namedAddress: AddressDigest? { first { $0.kind == .namedAddress }.map { AddressDigest(of: $0.bytes) } }
}
