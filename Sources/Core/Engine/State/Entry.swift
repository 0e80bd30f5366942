// What is kept of a customer besides his row: orders that are known, what was seen of them, and warnings.
import Model

/// 24 bytes. What `key` and `value` are depends on `kind`.
struct Entry: BitwiseCopyable {
    enum Kind: UInt8 {
        /// key: the order. value: `sum` and a part of `delay`. time: the earliest line's.
        case order
        /// key: the order. value: a `WaitingAmount`. time: the clock when it was applied. It waits for its order.
        case pendingRefund
        /// key: order and event together. value: the order's key. time: the event's own.
        case seen
        /// key: the event. value: `click_dedup` then, ms. time: the clock when it was applied.
        case click
        /// key: the warning. time: of the last raise.
        case warning
        /// Beside an order that was paid in another currency. key: the order. value: lines less refunds in that currency's minor units.
        /// time: its place in `Engine.paidRates`.
        case paid
        /// Beside an order that is told as it stands (Engine+Standing). key: the order. time: when it was so. value: what had gone back, as far as it
        /// says so, in minor units of the order's currency.
        case standing

        /// In `CustomerRow.contents`.
        @inline(__always) var content: CustomerRow.Contents {
            rawValue >= Kind.paid.rawValue ? .seen : CustomerRow.Contents(rawValue: 1 << rawValue)
        }
    }

    struct Flags: OptionSet {
        var rawValue: UInt16

        /// Of an order: a refund named it.
        static let refunded = Flags(rawValue: 1 << firstOrderFlag)
        /// Of an order or a pending refund: a refund without an amount; nothing is left for good.
        static let wiped = Flags(rawValue: 2 << firstOrderFlag)
        /// Of a seen event: it was a line, and no refund.
        static let line = Flags(rawValue: 1 << firstOrderFlag)
        /// Of a seen refund: what it took stands in it (SeenRefund).
        static let sized = Flags(rawValue: 2 << firstOrderFlag)
        /// Of a seen refund: it takes nothing off the order as that is. It waits for it, or the order was paid once more since.
        static let idle = Flags(rawValue: 4 << firstOrderFlag)
        /// Of a standing: the latest of its order.
        static let latest = Flags(rawValue: 1 << firstOrderFlag)
        /// Of a standing: the latest that says what went back.
        static let telling = Flags(rawValue: 2 << firstOrderFlag)
        /// Of a warning: an episode is open.
        static let open = Flags(rawValue: 1 << firstWarningFlag)
        /// Of an open warning: its raise was not sent, and its resolve is not to be sent either.
        static let muted = Flags(rawValue: 2 << firstWarningFlag)
    }

    // Where things stand in `timeAndFlags`.
    static let firstDayBit: UInt64 = 3
    static let firstOrderFlag: UInt64 = 5
    static let firstWarningFlag: UInt64 = 7
    /// Of an order: the lowest bits of its delay.
    static let firstDelayBit: Int64 = 7
    static let delayBits: Int64 = 9
    /// The others lie above its sum.
    static let sumBits: Int64 = 56
    static let mostDelay: Int64 = 1 << (delayBits + 64 - sumBits) - 1
    private static let lowDelay: Int64 = 1 << delayBits - 1
    static let dayDistanceBits: Int64 = 3 << firstDayBit
    static let orderFlags: Flags = [.refunded, .wiped]
    static let warningFlags: Flags = [.open, .muted]

    var key: UInt64
    /// time << 16 | flags: bits 0-2 the kind, bits 3-4 the day's distance from the UTC day plus 1.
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

    /// False for bytes that no entry has: a damaged snapshot.
    var isValid: Bool {
        guard let kind = Kind(rawValue: UInt8(timeAndFlags & 7)), (timeAndFlags >> 3) & 3 <= 2 else { return false }
        let possible: Flags =
            switch kind {
            case .order: Entry.orderFlags
            case .pendingRefund: .wiped
            case .seen: flags.contains(.line) ? .line : [.sized, .idle]
            case .standing: [.latest, .telling]
            case .click, .paid: []
            case .warning: Entry.warningFlags
            }
        return (kind == .order ? flags.intersection(Entry.orderFlags) : flags).isSubset(of: possible)
    }

    @inline(__always) var time: Int64 { timeAndFlags >> 16 }

    /// True for a clock whose days, and those of its longest window, an entry can have: from before 1900 to after 4000.
    static func holds(_ clock: Int64) -> Bool { PackedInstant.holds(clock) && clock < 1 << 46 }

    /// In the zone. By a division of what is not negative by a literal, for this runs for every order at every event.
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

    /// Day(time) in the zone less the UTC day: -1, 0 or 1.
    static func dayDistance(_ time: Int64, _ zone: ZoneCalendar) -> Int64 {
        zone.day(of: time) - CivilTime.floorDivide(time, CivilTime.millisecondsPerDay)
    }

    /// The least `timeAndFlags` of an entry whose time is on that day in UTC or later.
    static func firstOf(utcDay: Int64) -> Int64 { utcDay * CivilTime.millisecondsPerDay << 16 }

    /// Of an order: lines less refunds, in minor units.
    @inline(__always) var sum: Int64 {
        get { (value << (64 - Entry.sumBits)) >> (64 - Entry.sumBits) }
        set {
            let delay = delay
            value = newValue.asOrderSum
            self.delay = delay
        }
    }

    /// Of an order: days from that on which it was placed to that on which it was read last, in UTC. The highest bits of a sum are its sign: what
    /// lies there of the delay is written as what differs from it, so that a sum without a delay is a plain number.
    @inline(__always) var delay: Int64 {
        get {
            let high = UInt64(bitPattern: value ^ sum) >> UInt64(Entry.sumBits)
            return Int64(high) << Entry.delayBits | (timeAndFlags >> Entry.firstDelayBit) & Entry.lowDelay
        }
        set {
            let delay = max(0, min(newValue, Entry.mostDelay))
            value = sum ^ ((delay >> Entry.delayBits) << Entry.sumBits)
            timeAndFlags =
                timeAndFlags & ~(Entry.lowDelay << Entry.firstDelayBit)
                | (delay & Entry.lowDelay) << Entry.firstDelayBit
        }
    }

    @inline(__always) var utcDay: Int64 { CivilTime.floorDivide(time, CivilTime.millisecondsPerDay) }

    /// Of an order: the day in UTC on which it was read last, or placed if that is later.
    var readDay: Int64 { utcDay + delay }

    /// Of an order: it was placed at another time than was known.
    mutating func move(to time: Int64, zone: ZoneCalendar) {
        let read = readDay
        setTime(time, zone: zone)
        delay = read - utcDay
    }

    mutating func readAgain(at instant: Int64) {
        let since = CivilTime.floorDivide(instant, CivilTime.millisecondsPerDay) - utcDay
        if since > delay { delay = since }
    }

    /// What leaves by its own day: an order, or a refund that waits for one.
    @inline(__always) var isOfItself: Bool { kind == .order || kind == .pendingRefund }

    /// What leaves with its order.
    var isBesideOrder: Bool { kind == .seen || kind == .paid || kind == .standing }

    /// Of an order or a waiting refund, as `timeAndFlags` of an entry: on that day in UTC it was placed or read last.
    @inline(__always) var knownSince: Int64 {
        kind == .order ? timeAndFlags &+ delay &* (CivilTime.millisecondsPerDay << 16) : timeAndFlags
    }

    /// Of an order: what is left of it.
    @inline(__always) var net: Int64 { flags.contains(.wiped) ? 0 : max(0, sum) }

    /// Of an order: a refund names it and nothing is left.
    @inline(__always) var isWhollyRefunded: Bool { flags.contains(.refunded) && net == 0 }
}
