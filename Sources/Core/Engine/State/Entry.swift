// Defines an entry, one element of the variable-size part of a customer's state. An entry is an order, a refund, an
// event kept for deduplication, a churn warning, or a delayed move to a lower tier. Keys are hashes of ids or names.
import Model

/// One item of a customer's state, in 24 bytes. The meaning of `key`, `value` and `time` depends on `kind`.
struct Entry: BitwiseCopyable {
    enum Kind: UInt8 {
        /// An order. `key` is the order key, `value` holds `sum` and a part of `readDelayDays`, and `time` is that of
        /// the earliest line.
        case order
        /// A refund that arrived before its order. `key` is the order key, `value` is a `PendingAmount`, and `time` is
        /// the clock when the refund was applied.
        case pendingRefund
        /// An order line or a refund that was applied, kept for deduplication. `key` combines the order and event ids,
        /// `value` is the order key, and `time` is the event time.
        case appliedEvent
        /// A click, kept for deduplication. `key` is the event key, `value` is the `click_dedup` setting in ms when the
        /// click was applied, and `time` is the clock then.
        case click
        /// A warning. `key` is the warning's key, and `time` is when it was last raised. If it is raised at most once
        /// between two orders, `value` identifies the day of the customer's last order at that time.
        case warning
        /// The amount of an order that was paid in a foreign currency. `key` is the order key, `value` is lines minus
        /// refunds in minor units of that currency, and `time` holds an index into `Engine.paidRates`.
        case paid
        /// An order update (see Engine+OrderState.swift). `key` is the order key, `time` is the time of the update, and
        /// `value` is its `returned` amount, if any, in minor units of the order's currency.
        case orderState
        /// A move to a lower tier that is delayed by a grace period. `key` identifies the ladder (the set of tiers),
        /// and `time` is when the period ends. With `pendingOrderKey`, the entry is an unpaid order that delays such
        /// moves: `time` is when it was placed, and `value` is its order key.
        case downgrade

        /// The flag for this kind in `CustomerRow.contents`.
        @inline(__always) var content: CustomerRow.Contents {
            rawValue >= Kind.paid.rawValue ? .otherEntries : CustomerRow.Contents(rawValue: 1 << rawValue)
        }
    }

    struct Flags: OptionSet {
        var rawValue: UInt16

        /// Set on an order that has had a refund.
        static let refunded = Flags(rawValue: 1 << firstOrderFlag)
        /// Set on an order that is permanently worth nothing, because it was cancelled or refunded without an amount.
        /// Also set on a pending refund without an amount.
        static let voided = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on an `appliedEvent` entry for an order line, as opposed to a refund.
        static let line = Flags(rawValue: 1 << firstOrderFlag)
        /// Set on a line or an applied refund that stores its amount (see AppliedRefund.swift).
        static let hasAmount = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on an applied refund that currently deducts nothing, because it is still pending or because the order
        /// was paid again after it.
        static let inactive = Flags(rawValue: 4 << firstOrderFlag)
        /// Set on the newest update of an order.
        static let latest = Flags(rawValue: 1 << firstOrderFlag)
        /// Set on the newest order update that carries a `returned` amount.
        static let hasReturned = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on a warning that has been raised and not resolved yet.
        static let open = Flags(rawValue: 1 << firstWarningFlag)
        /// Set on a warning or a downgrade whose beginning was not emitted. Its end must not be emitted either.
        static let muted = Flags(rawValue: 2 << firstWarningFlag)
        /// Set on a downgrade that a new rules version started.
        static let causedByVersion = Flags(rawValue: 1 << firstWarningFlag)
        /// Set on a downgrade that the first fit (the churn model and statistics learned from the shop) started. The
        /// warnings that follow from it are raised without events.
        static let causedByFirstFit = Flags(rawValue: 4 << firstWarningFlag)
    }

    // The bit positions in `timeAndFlags`.
    static let firstDayBit: UInt64 = 3
    static let firstOrderFlag: UInt64 = 5
    static let firstWarningFlag: UInt64 = 7
    /// The position at which an order stores the low bits of its `readDelayDays`.
    static let firstDelayBit: Int64 = 7
    static let delayBits: Int64 = 9
    /// The width of an order's sum in `value`. The high bits of `readDelayDays` are stored above it.
    static let sumBits: Int64 = 56
    static let maxReadDelayDays: Int64 = 1 << (delayBits + 64 - sumBits) - 1
    private static let lowDelayMask: Int64 = 1 << delayBits - 1
    static let dayDistanceBits: Int64 = 3 << firstDayBit
    static let orderFlags: Flags = [.refunded, .voided]
    static let warningFlags: Flags = [.open, .muted]

    var key: UInt64
    /// `time << 16 | flags`. Bits 0-2 hold the kind, and bits 3-4 hold the local day minus the UTC day, plus 1.
    var timeAndFlags: Int64
    var value: Int64

    init(key: UInt64, timeAndFlags: Int64, value: Int64) {
        (self.key, self.timeAndFlags, self.value) = (key, timeAndFlags, value)
    }

    init(_ kind: Kind, key: UInt64, time: Int64, dayDistance: Int64 = 0, value: Int64, flags: Flags = []) {
        self.key = key
        self.value = value
        timeAndFlags = time << 16 | Int64(kind.rawValue) | (dayDistance + 1) << 3 | Int64(flags.rawValue)
    }

    @inline(__always) var kind: Kind { Kind(rawValue: UInt8(truncatingIfNeeded: timeAndFlags & 7)) ?? .warning }

    /// False if the bits do not form a valid entry, which means that a snapshot is corrupt.
    var isValid: Bool {
        guard let kind = Kind(rawValue: UInt8(timeAndFlags & 7)), (timeAndFlags >> 3) & 3 <= 2 else { return false }
        let allowed: Flags =
            switch kind {
            case .order: Entry.orderFlags
            case .pendingRefund: .voided
            case .appliedEvent: flags.contains(.line) ? [.line, .hasAmount] : [.hasAmount, .inactive]
            case .orderState: [.latest, .hasReturned]
            case .click, .paid: []
            case .warning: Entry.warningFlags
            case .downgrade: [.causedByVersion, .muted, .causedByFirstFit]
            }
        return (kind == .order ? flags.intersection(Entry.orderFlags) : flags).isSubset(of: allowed)
    }

    @inline(__always) var time: Int64 { timeAndFlags >> 16 }

    /// Returns true if an entry can represent the day of `clock` and the days of its longest window. The range runs
    /// from before 1900 to after 4000.
    static func canRepresent(_ clock: Int64) -> Bool { PackedTimestamp.canRepresent(clock) && clock < 1 << 46 }

    /// The entry's day in the configured time zone. It uses an unsigned division by a literal for speed, because it
    /// runs for every order on every event.
    @inline(__always)
    var day: Int64 {
        let daysBefore: Int64 = 1 << 20
        let days = UInt64(bitPattern: time &+ daysBefore &* 86_400_000) / 86_400_000
        return Int64(bitPattern: days) &- daysBefore &+ ((timeAndFlags >> 3) & 3) &- 1
    }

    var flags: Flags {
        get { Flags(rawValue: UInt16(truncatingIfNeeded: timeAndFlags & 0xFFE0)) }
        set { timeAndFlags = timeAndFlags & ~0xFFE0 | Int64(newValue.rawValue) }
    }

    mutating func setTime(_ time: Int64, zone: ZoneCalendar) {
        timeAndFlags = time << 16 | timeAndFlags & 0xFFE7 | (Entry.dayDistance(time, zone) + 1) << 3
    }

    /// Returns the local day of `time` minus its UTC day, which is -1, 0 or 1.
    static func dayDistance(_ time: Int64, _ zone: ZoneCalendar) -> Int64 {
        zone.day(of: time) - CivilTime.floorDivide(time, CivilTime.millisecondsPerDay)
    }

    /// Returns the smallest `timeAndFlags` of any entry whose time is on or after that UTC day.
    static func lowerBound(utcDay: Int64) -> Int64 { utcDay * CivilTime.millisecondsPerDay << 16 }

    /// For an order, the lines minus the refunds, in minor units.
    @inline(__always) var sum: Int64 {
        get { (value << (64 - Entry.sumBits)) >> (64 - Entry.sumBits) }
        set {
            let readDelayDays = readDelayDays
            value = newValue.clampedToOrderLimit
            self.readDelayDays = readDelayDays
        }
    }

    /// For an order, the number of UTC days from when it was placed to when a record for it was last consumed. The high
    /// bits of the delay are XORed into the sign extension of the sum, so `value` is simply the sum if there is no
    /// delay.
    @inline(__always) var readDelayDays: Int64 {
        get {
            let high = UInt64(bitPattern: value ^ sum) >> UInt64(Entry.sumBits)
            return Int64(high) << Entry.delayBits | (timeAndFlags >> Entry.firstDelayBit) & Entry.lowDelayMask
        }
        set {
            let readDelayDays = max(0, min(newValue, Entry.maxReadDelayDays))
            value = sum ^ ((readDelayDays >> Entry.delayBits) << Entry.sumBits)
            timeAndFlags =
                timeAndFlags & ~(Entry.lowDelayMask << Entry.firstDelayBit)
                | (readDelayDays & Entry.lowDelayMask) << Entry.firstDelayBit
        }
    }

    @inline(__always) var utcDay: Int64 { CivilTime.floorDivide(time, CivilTime.millisecondsPerDay) }

    /// For an order, the UTC day on which it was last read, or on which it was placed if that is later.
    var readDay: Int64 { utcDay + readDelayDays }

    /// Changes the time at which an order was placed, and keeps the day on which it was last read.
    mutating func move(to time: Int64, zone: ZoneCalendar) {
        let read = readDay
        setTime(time, zone: zone)
        readDelayDays = read - utcDay
    }

    mutating func markRead(at timestamp: Int64) {
        let daysSincePlaced = CivilTime.floorDivide(timestamp, CivilTime.millisecondsPerDay) - utcDay
        if daysSincePlaced > readDelayDays { readDelayDays = daysSincePlaced }
    }

    /// True for an entry that expires by its own date: an order or a pending refund.
    @inline(__always) var isOrderOrPendingRefund: Bool { kind == .order || kind == .pendingRefund }

    /// True for an entry that the rules created. There are few of them, and they are stored regardless of any limit.
    var isWarningOrDowngrade: Bool { kind == .warning || kind == .downgrade }

    /// True for an entry that expires together with its order.
    var isAttachedToOrder: Bool { kind == .appliedEvent || kind == .paid || kind == .orderState }

    /// For an order or a pending refund, the start of its retention period on the scale of `timeAndFlags`. It falls on
    /// the UTC day on which the entry was placed or last read.
    @inline(__always) var retentionStart: Int64 {
        kind == .order ? timeAndFlags &+ readDelayDays &* (CivilTime.millisecondsPerDay << 16) : timeAndFlags
    }

    /// For an order, the amount that remains after refunds.
    @inline(__always) var net: Int64 { flags.contains(.voided) ? 0 : max(0, sum) }

    /// True for an order that has had a refund and has no amount left.
    @inline(__always) var isFullyRefunded: Bool { flags.contains(.refunded) && net == 0 }
}
