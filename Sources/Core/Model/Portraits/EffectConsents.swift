// Encodes a customer's consents (permissions to contact them) in an effect, which is the engine's record of a change
// such as a new tier. Output events are written from effects, so a subscriber need not look up the consents before it
// contacts anyone.

/// The consents that a customer has granted and refused, as two bit masks. Bit n corresponds to the attribute at index
/// n of `PortraitSchema.attributes`.
public struct EffectConsents: Equatable, Sendable {
    public var granted: UInt32 = 0
    public var refused: UInt32 = 0

    public init() {}

    /// Returns nil if the customer has neither granted nor refused this consent.
    public subscript(field: Int) -> Bool? {
        get { granted >> field & 1 == 1 ? true : refused >> field & 1 == 1 ? false : nil }
        set {
            granted = granted & ~(1 << field) | (newValue == true ? 1 << field : 0)
            refused = refused & ~(1 << field) | (newValue == false ? 1 << field : 0)
        }
    }
}

extension ByteBuffer {
    /// Adds consents to the effect that begins at `start`. That effect, followed by its scores if it has any, must be
    /// the last thing in the buffer.
    public func append(_ consents: EffectConsents, toEffectAt start: Int) {
        replace(at: start, with: bytes[start] | EffectKind.hasConsentsFlag)
        append(consents.granted)
        append(consents.refused)
    }
}

extension ByteReader {
    mutating func readConsents() throws(CorruptDataError) -> EffectConsents {
        var consents = EffectConsents()
        (consents.granted, consents.refused) = (try read(), try read())
        return consents
    }
}
