// Defines an entry, one element of the variable-size part of a customer's state. An entry is an order, a refund, an
// event kept for deduplication, a churn warning, or a delayed move to a lower tier. Keys are hashes of ids or names.
import Model

/// One item of a customer's state, in 24 bytes. The meaning of `key`, `value` and `time` depends on `kind`.
struct Entry: BitwiseCopyable {
    enum Kind: UInt8 {
        /// An order. `key` is the order key, `value` holds `sum` and part of `readDelayDays`, and `time` is the time of
        /// the earliest order line.
        case order
        /// A refund that arrived before its order. `key` is the order key, `value` is a `PendingAmount`, and `time` is
        /// the clock time at which the refund was applied.
        case pendingRefund
        /// An order line or a refund that was applied, kept for deduplication. `key` combines the order and event ids,
        /// `value` is the order key, and `time` is the event time.
        case appliedEvent
        /// A click, kept for deduplication. `key` is the event key, `time` is the clock time at which the click was
        /// applied, and `value` is the `click_dedup` setting at that time, in ms.
        case click
        /// A warning. `key` is the warning's key, and `time` is when it was last raised. Some warnings are raised at
        /// most once between two orders. For those, `value` identifies the day of the customer's last order as of
        /// `time`. Its high bits hold `inheritedRaise`.
        case warning
        /// The amount of an order that was paid in a foreign currency. `key` is the order key, `value` is lines minus
        /// refunds in minor units of that currency, and `time` holds an index into `Engine.paidRates`.
        case paid
        /// An order update (see Engine+OrderState.swift). `key` is the order key, `time` is the time of the update, and
        /// `value` is its `returned` amount, if any, in minor units of the order's currency.
        case orderState
        /// A move to a lower tier that is delayed by a grace period. `key` identifies the ladder (the set of tiers),
        /// and `time` is when the period ends. If `key` is `pendingOrderKey`, the entry is instead an unpaid order that
        /// delays such moves. In that case `time` is when the order was placed, and `value` is its order key.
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
        /// Set on an order whose value is permanently zero, because it was cancelled or had a refund that gave no
        /// amount. Also set on a pending refund that gives no amount.
        static let voided = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on an `appliedEvent` entry for an order line, as opposed to a refund.
        static let line = Flags(rawValue: 1 << firstOrderFlag)
        /// Set on a line or an applied refund that stores its amount (see AppliedRefund.swift).
        static let hasAmount = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on an applied refund that currently deducts nothing, because it is still pending or because the order
        /// was paid again after it.
        static let inactive = Flags(rawValue: 4 << firstOrderFlag)
        /// Set on a refund that the order's total may lack even if the total is later (see `RefundTotal`).
        static let doubtful = Flags(rawValue: 8 << firstOrderFlag)
        /// The only flag of an `appliedEvent` entry that holds the time of a refund's repeat or reversal.
        static let otherTime = Flags(rawValue: 16 << firstOrderFlag)
        /// Set on the newest update of an order.
        static let latest = Flags(rawValue: 1 << firstOrderFlag)
        /// Set on the newest order update that carries a `returned` amount.
        static let hasReturned = Flags(rawValue: 2 << firstOrderFlag)
        /// Set on the newest update of a cancelled order that shows no sign of having been paid.
        static let failed = Flags(rawValue: 4 << firstOrderFlag)
        /// Set on the newest update of an order if it has the status `gone` and an amount. Without an amount, such an
        /// update only removes the order, for example because it moved to another customer.
        static let cancelled = Flags(rawValue: 8 << firstOrderFlag)
        /// Set on the newest update of an order if it is backfill, and no live record has reduced the order as far.
        static let imported = Flags(rawValue: 16 << firstOrderFlag)
        /// Set on the newest update of an order if it is backfill, whose time is that of an export.
        static let exportTime = Flags(rawValue: 32 << firstOrderFlag)
        /// The only flag of an entry that holds the time of the newest live update, while backfill is the newest of all.
        static let liveTime = Flags(rawValue: 64 << firstOrderFlag)
        /// Set together with `hasReturned` if that amount is only a lower bound.
        static let lowerBound = Flags(rawValue: 128 << firstOrderFlag)
        /// Set on a warning that has been raised and not resolved yet.
        static let open = Flags(rawValue: 1 << firstWarningFlag)
        /// Set on a warning or a downgrade that started without emitting an event. It must not emit one when it ends
        /// either.
        static let muted = Flags(rawValue: 2 << firstWarningFlag)
        /// Set on a downgrade that was triggered by a new rules version.
        static let causedByVersion = Flags(rawValue: 1 << firstWarningFlag)
        /// Set on a downgrade that was triggered when the rules first gained a fitted churn model or statistic. Any
        /// resulting warnings are raised without emitting events.
        static let causedByFirstFit = Flags(rawValue: 4 << firstWarningFlag)
    }

    // The bit positions in `timeAndFlags`.
    static let firstDayBit: UInt64 = 3
    static let firstOrderFlag: UInt64 = 5
    static let firstWarningFlag: UInt64 = 7
    /// The bit position of the low bits of an order's `readDelayDays`.
    static let firstDelayBit: Int64 = 7
    static let delayBits: Int64 = 9
    /// The width of an order's sum in `value`. The high bits of `readDelayDays` are stored above it.
    static let sumBits: Int64 = 56
    static let maxReadDelayDays: Int64 = 1 << (delayBits + 64 - sumBits) - 1
    private static let lowDelayMask: Int64 = 1 << delayBits - 1
    static let dayDistanceBits: Int64 = 3 << firstDayBit
    static let orderFlags: Flags = [.refunded, .voided]
    /// The flags that only the newest update of an order can have, besides `latest`.
    static let updateMarks: Flags = [.failed, .cancelled, .imported, .exportTime]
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
            case .appliedEvent where flags.contains(.otherTime): .otherTime
            case .appliedEvent: flags.contains(.line) ? [.line, .hasAmount] : [.hasAmount, .inactive, .doubtful]
            case .orderState: [.latest, .hasReturned, .lowerBound, .liveTime, Entry.updateMarks]
            case .click, .paid: []
            case .warning: Entry.warningFlags
            case .downgrade: [.causedByVersion, .muted, .causedByFirstFit]
            }
        return (kind == .order ? flags.intersection(Entry.orderFlags) : flags).isSubset(of: allowed)
    }

    @inline(__always) var time: Int64 { timeAndFlags >> 16 }

    /// Returns true if an entry can represent the day of `clock` and every day in the longest window that ends there.
    /// The range runs from before 1900 to after 4000.
    static func canRepresent(_ clock: Int64) -> Bool { PackedTimestamp.canRepresent(clock) && clock < 1 << 46 }

    /// The entry's day in the configured time zone. This is computed for every order on every event, so it uses a fast
    /// unsigned division by a constant.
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

    /// The total of an order's lines minus its refunds, in minor units.
    @inline(__always) var sum: Int64 {
        get { (value << (64 - Entry.sumBits)) >> (64 - Entry.sumBits) }
        set {
            let readDelayDays = readDelayDays
            value = newValue.clampedToOrderLimit
            self.readDelayDays = readDelayDays
        }
    }

    /// The number of UTC days between when an order was placed and when its latest record was consumed. The high bits
    /// of the delay are XORed into the sign extension of the sum, so `value` is simply the sum if there is no delay.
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

    /// The UTC day on which an order's latest record was consumed, or on which the order was placed if that is later.
    var readDay: Int64 { utcDay + readDelayDays }

    /// Changes the time at which an order was placed, without changing `readDay`.
    mutating func move(to time: Int64, zone: ZoneCalendar) {
        let read = readDay
        setTime(time, zone: zone)
        readDelayDays = read - utcDay
    }

    mutating func markRead(at timestamp: Int64) {
        let daysSincePlaced = CivilTime.floorDivide(timestamp, CivilTime.millisecondsPerDay) - utcDay
        if daysSincePlaced > readDelayDays { readDelayDays = daysSincePlaced }
    }

    /// True for an entry that expires based on its own date: an order or a pending refund.
    @inline(__always) var isOrderOrPendingRefund: Bool { kind == .order || kind == .pendingRefund }

    /// True for a warning, a delayed downgrade, or the unpaid order that is stored like one. A customer has few such
    /// entries, so they do not count towards the limit on entries.
    var isWarningOrDowngrade: Bool { kind == .warning || kind == .downgrade }

    /// True for an entry that expires together with its order.
    var isAttachedToOrder: Bool { kind == .appliedEvent || kind == .paid || kind == .orderState }

    /// The start of the retention period of an order or a pending refund, in a form that is comparable with
    /// `timeAndFlags`. It falls on the UTC day on which the entry was placed or last read.
    @inline(__always) var retentionStart: Int64 {
        kind == .order ? timeAndFlags &+ readDelayDays &* (CivilTime.millisecondsPerDay << 16) : timeAndFlags
    }

    /// An order's amount after refunds.
    @inline(__always) var net: Int64 { flags.contains(.voided) ? 0 : max(0, sum) }

    /// True for an order that has had a refund and has no amount left.
    @inline(__always) var isFullyRefunded: Bool { flags.contains(.refunded) && net == 0 }
}
