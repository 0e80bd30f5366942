// The stored form of a portrait, which is a customer's profile: their attributes, tags, click counts and order details
// such as categories. Each customer has one sorted array of fixed-size items.
//
// An item names its attribute, action or dimension by `field`, which is an index into the lists in `PortraitSchema`. It
// refers to a string by a numeric code, which is an index into a table that all customers of a partition share.

package struct PortraitItem: BitwiseCopyable, Sendable {
    /// Items are sorted by kind first, with the order values last.
    package enum Kind: UInt8, BitwiseCopyable, Sendable {
        /// Marks a customer who has appeared only in `profile` events. `value` is 1 if those were all opt-outs.
        case onlyProfiles
        /// Bit n of `value` is set if the customer has tag n.
        case tags
        /// Holds the `value` of attribute `field` as of `time`. These items are sorted by field.
        case attribute
        /// Holds the number of clicks with action `field` on one day, and the `time` of the latest such click. These
        /// items are sorted by field, and then by time.
        case clicks
        /// Holds one value of an order's dimension, such as a category. `value` is the order's key, `field` is the
        /// dimension, and `code` identifies the string. These items are sorted by key, and then by field.
        case orderValue
        /// Holds a `ConsentStatement` about the consent `field`. These items are sorted by field, and then by value.
        case statement
        /// Marks the consent `field` as unknown, because its grant does not count for the customer's address.
        case withheld
        /// Marks a customer whose contacts and consents come from anonymous calls.
        case anonymous

        @inline(__always) fileprivate var rank: UInt8 { self == .orderValue ? .max : rawValue }
    }

    /// The `value` of an attribute that a `profile` event has cleared. The item is kept, so that an older event that
    /// arrives late cannot restore the attribute.
    package static let cleared = Int64.min

    /// The item's payload, whose meaning depends on `kind`. For a text or contact attribute, it is the code of the
    /// string.
    package var value: Int64
    /// For an `orderValue` item, the code of its string. Items that have a `time` store its lower 32 bits here instead.
    package var code: UInt32
    private var upperTime: Int16
    package var field: UInt8
    package var kind: Kind

    package init(_ kind: Kind, field: Int = 0, value: Int64 = 0, time: Int64 = 0) {
        (self.kind, self.field, self.value) = (kind, UInt8(field), value)
        (code, upperTime) = (UInt32(truncatingIfNeeded: time), Int16(truncatingIfNeeded: time >> 32))
    }

    /// The time in ms. Its 48 bits cover four thousand years on either side of 1970.
    package var time: Int64 { Int64(upperTime) << 32 | Int64(code) }

    /// Returns true if this item must come before `other`.
    @inline(__always)
    package func precedes(_ other: PortraitItem) -> Bool {
        if kind != other.kind { return kind.rank < other.kind.rank }
        if kind == .orderValue && value != other.value { return value < other.value }
        if field != other.field { return field < other.field }
        return kind == .clicks && time < other.time || kind == .statement && value < other.value
    }
}

extension UnsafeBufferPointer<PortraitItem> {
    /// Returns the index of the first item that does not precede `probe`.
    @inline(__always)
    package func lowerBound(_ probe: PortraitItem) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle].precedes(probe) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Returns the index of the only item of this kind and field, or nil if there is none.
    @inline(__always)
    package func index(of kind: PortraitItem.Kind, field: Int = 0) -> Int? {
        let index = lowerBound(PortraitItem(kind, field: field))
        return index < count && self[index].kind == kind && self[index].field == field ? index : nil
    }

    /// Returns an attribute as it is stored, even if it has been cleared or is withheld.
    @inline(__always)
    package func attribute(_ field: Int) -> PortraitItem? { index(of: .attribute, field: field).map { self[$0] } }

    /// Returns an attribute's value, or nil if it is unknown.
    @inline(__always)
    package func value(ofAttribute field: Int) -> Int64? {
        guard let item = attribute(field), item.value != PortraitItem.cleared else { return nil }
        let mayBeGrant = item.consent == .granted || item.consent == .implied
        return mayBeGrant && index(of: .withheld, field: field) != nil ? nil : item.value
    }

    /// Returns the indexes of the statements about one consent.
    package func statements(about field: Int) -> Range<Int> {
        lowerBound(PortraitItem(.statement, field: field))..<lowerBound(PortraitItem(.statement, field: field + 1))
    }

    /// Returns the indexes of the daily click counts of one action, oldest first.
    package func clicks(ofAction field: Int) -> Range<Int> {
        let earliest = Limits.earliestTime
        return lowerBound(
            PortraitItem(.clicks, field: field, time: earliest))..<lowerBound(
                PortraitItem(.clicks, field: field + 1, time: earliest))
    }

    /// Returns the indexes of an order's values in one dimension.
    @inline(__always)
    package func values(ofOrder key: UInt64, dimension field: Int) -> Range<Int> {
        let probe = PortraitItem(.orderValue, field: field, value: Int64(bitPattern: key))
        let start = lowerBound(probe)
        var end = start
        while end < count && !probe.precedes(self[end]) { end += 1 }
        return start..<end
    }
}

/// One string in the table that portrait items refer to. Its code is its index in that table.
package struct PortraitText: BitwiseCopyable {
    package var start: UnsafeRawPointer?
    /// The number of items that refer to this string.
    package var references: UInt32
    package var length: UInt8
    /// True if all equal strings share this entry. Contact details, such as names, are not shared because they rarely
    /// repeat.
    package var isShared: Bool

    package init(start: UnsafeRawPointer?, references: UInt32, length: UInt8, isShared: Bool) {
        (self.start, self.references, self.length, self.isShared) = (start, references, length, isShared)
    }

    package var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: Int(length)) }
}
