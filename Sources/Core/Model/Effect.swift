// The binary encoding of effects. An effect is a decision of the engine that rfmd later emits as an output event. For
// example, a warning is raised, or a customer moves to another segment. A segmentation is called a ladder, and its
// segments are called rungs.
//
// Applying the same input to the same state always produces the same bytes.

/// What led to a decision: an input event, a timer (`deadline`), a new version of the rules, or a merge of two
/// customers.
public enum Cause: UInt8, Sendable { case event, deadline, version, merge }

public enum EffectKind: UInt8, Sendable {
    case rungChanged, warningRaised, warningResolved
    /// A downgrade's grace period has started, or the downgrade was cancelled before that period ended. A downgrade is
    /// a move to a worse rung.
    case downgradePending, downgradeWithdrawn
    case tagEntered, tagLeft
    /// The effects of playbooks (automated campaigns) and of campaign feedback. EffectTrial.swift describes them.
    case actionDue, actionWithdrawn, trialEntered, trialSkipped, feedback
    /// A customer id was merged into another, or erased. Both effects carry the id and the time. A merge also stores
    /// the surviving id in `to`, and the old id's rungs in `name`.
    case customerMerged, customerErased

    /// True for the effects of playbooks and for campaign feedback. Only these carry an `EffectTrial`.
    @inline(__always) public var isCampaignEffect: Bool {
        rawValue >= EffectKind.actionDue.rawValue && rawValue <= EffectKind.feedback.rawValue
    }
    /// True if the customer id has ceased to exist, because it was merged into another or erased.
    @inline(__always) public var isMergeOrErasure: Bool { rawValue >= EffectKind.customerMerged.rawValue }

    /// Set in the encoded kind of an effect that carries scores.
    static let hasScoresFlag: UInt8 = 0x80
    static let hasConsentsFlag: UInt8 = 0x40
}

/// One decoded effect. Its strings point into the buffer that it was read from, and are valid until that buffer
/// changes.
public struct Effect {
    public var kind: EffectKind
    public var cause: Cause
    /// The name of the ladder, warning or tag. For a rung change, `from` and `to` are the rung names, and `from` is nil if
    /// the customer had no rung. For a warning, `to` is the severity.
    public var name: UnsafeRawBufferPointer
    public var from: UnsafeRawBufferPointer?
    public var to: UnsafeRawBufferPointer
    /// For a rung change, the index of the new rung in the ladder. For a pending downgrade, it is the rung whose rule
    /// decides whether the downgrade happens (see `LadderCode.rule(preventingMoveFrom:to:)`).
    public var rung: UInt8
    /// The time of the decision in ms. For a timer, this is the time at which it was due.
    public var decidedAt: Int64
    /// For a warning, the time at which it was raised, in ms. For a downgrade, it is the end of the grace period.
    public var raisedAt: Int64
    /// The number of days since the last order, or nil if there is none.
    public var recency: Int32?
    public var customer: UnsafeRawBufferPointer
    /// The id of the event that caused the effect, if any.
    public var event: UnsafeRawBufferPointer
    /// The order count and the spend in minor units for each time window that the rules use.
    public var windows: EffectWindows
    /// The customer's predictions and scores, or nil if the rules compute none.
    public var scores: EffectScores?
    /// The customer's consents, or nil if the configuration declares none.
    public var consents: EffectConsents?
    /// For a rung change, how close the customer is to the neighbouring rungs. For a pending downgrade, `next` holds
    /// the conditions for avoiding the downgrade. It is empty for other kinds.
    public var distance: EffectDistance
    var encodedTrial: UnsafeRawBufferPointer
}

extension Effect {
    /// For a merge, the rungs that the old id was on just before it.
    public var lastRungs: [(ladder: String, rung: String)] {
        var (reader, rungs) = (ByteReader(name), [(ladder: String, rung: String)]())
        while let ladder = try? reader.readString(), let rung = try? reader.readString() {
            rungs.append((ladder, rung))
        }
        return rungs
    }
}

/// The orders and spend of each window, read directly from the encoded effect.
public struct EffectWindows: RandomAccessCollection {
    fileprivate let bytes: UnsafeRawBufferPointer

    public var startIndex: Int { 0 }
    public var endIndex: Int { bytes.count / 16 }

    public subscript(window: Int) -> (orders: Int64, spend: Int64) {
        (
            Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: window * 16, as: Int64.self)),
            Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: window * 16 + 8, as: Int64.self))
        )
    }
}

// The layout of an effect, little-endian, with sizes in bytes:
// - kind, cause, rung and the number of windows (1 each)
// - decidedAt and raisedAt (8 each), and recency (4, or -1 if absent)
// - for each window, orders and spend (8 each)
// - name, from, to, customer and event, each as a length (2) and the bytes; an empty from means no rung
// - if the kind has `hasScoresFlag`, the scores (see Score.swift)
// - if it has `hasConsentsFlag`, the masks of the granted and the refused consents (4 each)
// - for a rung change or a pending downgrade, the distance (see EffectDistance.swift)
// - for an effect about campaigns, a length (4) and the trial (see EffectTrial.swift)

/// The byte offsets of the fields of an encoded effect.
private enum EffectOffsets {
    static let decidedAt = 4
    static let raisedAt = 12
    static let recency = 20
    static let windows = 24
}

extension ByteBuffer {
    public func appendEffect(
        _ kind: EffectKind, cause: Cause, rung: UInt8, decidedAt: Int64, raisedAt: Int64, recency: Int32,
        windows: UnsafeBufferPointer<(orders: Int64, spend: Int64)>, name: UnsafeRawBufferPointer,
        from: UnsafeRawBufferPointer, to: UnsafeRawBufferPointer, customer: UnsafeRawBufferPointer,
        event: UnsafeRawBufferPointer
    ) {
        let stringBytes = name.count + from.count + to.count + customer.count + event.count
        let length = EffectOffsets.windows + windows.count * 16 + 10 + stringBytes
        var at = extend(length)
        at.storeBytes(of: kind.rawValue, as: UInt8.self)
        at.storeBytes(of: cause.rawValue, toByteOffset: 1, as: UInt8.self)
        at.storeBytes(of: rung, toByteOffset: 2, as: UInt8.self)
        at.storeBytes(of: UInt8(windows.count), toByteOffset: 3, as: UInt8.self)
        at.storeBytes(of: decidedAt.littleEndian, toByteOffset: EffectOffsets.decidedAt, as: Int64.self)
        at.storeBytes(of: raisedAt.littleEndian, toByteOffset: EffectOffsets.raisedAt, as: Int64.self)
        at.storeBytes(of: recency.littleEndian, toByteOffset: EffectOffsets.recency, as: Int32.self)
        at += EffectOffsets.windows
        for window in windows {
            at.storeBytes(of: window.orders.littleEndian, as: Int64.self)
            at.storeBytes(of: window.spend.littleEndian, toByteOffset: 8, as: Int64.self)
            at += 16
        }
        at = ByteBuffer.write(name, to: at)
        at = ByteBuffer.write(from, to: at)
        at = ByteBuffer.write(to, to: at)
        at = ByteBuffer.write(customer, to: at)
        at = ByteBuffer.write(event, to: at)
        precondition(at == base + count)
    }

    /// Writes a length-prefixed string and returns the address after it.
    @inline(__always)
    private static func write(_ text: UnsafeRawBufferPointer, to destination: UnsafeMutableRawPointer)
        -> UnsafeMutableRawPointer
    {
        destination.storeBytes(of: UInt16(text.count).littleEndian, as: UInt16.self)
        if let from = text.baseAddress { (destination + 2).copyMemory(from: from, byteCount: text.count) }
        return destination + 2 + text.count
    }
}

extension ByteReader {
    /// Reads the effect at the current offset.
    public mutating func readEffect() throws(CorruptDataError) -> Effect {
        let start = offset
        let kindAndFlag: UInt8 = try read()
        guard let kind = EffectKind(rawValue: kindAndFlag & ~(EffectKind.hasScoresFlag | EffectKind.hasConsentsFlag)),
            let cause = Cause(rawValue: try read())
        else {
            throw CorruptDataError(offset: start)
        }
        let rung: UInt8 = try read()
        let windowCount: UInt8 = try read()
        let decidedAt: Int64 = try read()
        let raisedAt: Int64 = try read()
        let recency: Int32 = try read()
        let windows = EffectWindows(bytes: try readBytes(Int(windowCount) * 16))
        let name = try readShortString()
        let from = try readShortString()
        return Effect(
            kind: kind, cause: cause, name: name, from: from.count == 0 ? nil : from, to: try readShortString(),
            rung: rung,
            decidedAt: decidedAt, raisedAt: raisedAt, recency: recency < 0 ? nil : recency,
            customer: try readShortString(),
            event: try readShortString(), windows: windows,
            scores: kindAndFlag & EffectKind.hasScoresFlag == 0 ? nil : try readScores(),
            consents: kindAndFlag & EffectKind.hasConsentsFlag == 0 ? nil : try readConsents(),
            distance: try readDistance(for: kind),
            encodedTrial: kind.isCampaignEffect ? try readLengthPrefixed() : .init(start: nil, count: 0))
    }

    @inline(__always)
    private mutating func readDistance(for kind: EffectKind) throws(CorruptDataError) -> EffectDistance {
        kind == .rungChanged || kind == .downgradePending ? try readDistance() : .none
    }

    @inline(__always)
    private mutating func readShortString() throws(CorruptDataError) -> UnsafeRawBufferPointer {
        try readBytes(Int(try read(UInt16.self)))
    }
}
