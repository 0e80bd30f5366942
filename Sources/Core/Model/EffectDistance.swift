// Records how close a customer is to moving to a neighbouring segment, which is called a rung. This distance is stored
// with the engine's encoded decision (see Effect.swift). It consists of the numeric values on both sides of each
// comparison in the rungs' rules. The rule text is not included.

/// One comparison in a rule, evaluated at the time of a decision.
public struct EffectCondition: Equatable, Sendable {
    public var holds: Bool
    /// The two sides of the comparison, in the condition's unit: millionths, minor units, ms, or the id of a string. A
    /// side is nil if it is absent or out of range.
    public var value: Int64?
    public var threshold: Int64?

    public init(holds: Bool, value: Int64?, threshold: Int64?) {
        self.holds = holds
        self.value = value
        self.threshold = threshold
    }
}

/// The comparisons of one rule, read directly from the encoded effect.
public struct EffectConditions: RandomAccessCollection {
    fileprivate static let stride = 17
    fileprivate let bytes: UnsafeRawBufferPointer

    public var startIndex: Int { 0 }
    public var endIndex: Int { bytes.count / EffectConditions.stride }

    public subscript(condition: Int) -> EffectCondition {
        let at = condition * EffectConditions.stride
        let flags = Flags(rawValue: bytes[at])
        func side(_ flag: Flags, _ offset: Int) -> Int64? {
            guard flags.contains(flag) else { return nil }
            return Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: at + offset, as: Int64.self))
        }
        return EffectCondition(holds: flags.contains(.holds), value: side(.value, 1), threshold: side(.threshold, 9))
    }

    fileprivate struct Flags: OptionSet {
        let rawValue: UInt8

        static let holds = Flags(rawValue: 1)
        static let value = Flags(rawValue: 2)
        static let threshold = Flags(rawValue: 4)
    }
}

/// The comparisons for a rung change. `next` comes from the rule of the rung above, and `previous` comes from the rule
/// of the customer's own rung. Either is empty if there is no such rule.
public struct EffectDistance {
    public var next: EffectConditions
    public var previous: EffectConditions

    public static var none: EffectDistance {
        let empty = EffectConditions(bytes: UnsafeRawBufferPointer(start: nil, count: 0))
        return EffectDistance(next: empty, previous: empty)
    }
}

// The layout is little-endian, with sizes in bytes. The rung above comes first, then the customer's own rung. Each
// starts with the number of conditions (2). Each condition then consists of the flags (1), the value (8) and the
// threshold (8). An absent value or threshold is written as 0.

extension ByteBuffer {
    public func appendConditionCount(_ count: Int) { append(UInt16(count)) }

    public func append(_ condition: EffectCondition) {
        var flags: EffectConditions.Flags = condition.holds ? .holds : []
        if condition.value != nil { flags.insert(.value) }
        if condition.threshold != nil { flags.insert(.threshold) }
        let to = extend(EffectConditions.stride)
        to.storeBytes(of: flags.rawValue, as: UInt8.self)
        to.storeBytes(of: (condition.value ?? 0).littleEndian, toByteOffset: 1, as: Int64.self)
        to.storeBytes(of: (condition.threshold ?? 0).littleEndian, toByteOffset: 9, as: Int64.self)
    }
}

extension ByteReader {
    mutating func readDistance() throws(CorruptDataError) -> EffectDistance {
        EffectDistance(next: try readConditions(), previous: try readConditions())
    }

    private mutating func readConditions() throws(CorruptDataError) -> EffectConditions {
        EffectConditions(bytes: try readBytes(Int(try read(UInt16.self)) * EffectConditions.stride))
    }
}
