// Generates 200-byte benchmark records in rfmd's own JSON format. Each record depends only on its number, so it can be
// regenerated at any time.
import Model

/// A workload in two phases. First, every customer places their orders, spread over the first days. Then comes one day
/// of mixed events from random customers, in which one event in eight is a purchase and the rest are clicks. Event
/// times increase with the record number.
struct Workload: Sendable {
    let customers: Int
    var ordersPerCustomer = 4
    /// The number of days over which the initial orders are spread.
    var orderDays: Int64 = 60
    /// The day on which the mixed events begin, counted from the start of the workload.
    var mixedDay: Int64 = 60
    /// The number of events in the second phase, which mixes clicks and purchases.
    let mixed: Int
    /// If true, the producer adds customer attributes and order dimensions (`PortraitFields`) to each purchase.
    var hasPortraits = false
    /// If true, the producer sends anonymous clicks in place of the initial orders.
    var isAnonymous = false
    /// If true, a quarter of the clicks come from the customers' cookies, as visitors. Every tenth customer names their
    /// cookie in each purchase of the second phase, which links it.
    var hasCookies = false

    init(customers: Int, mixed: Int) {
        self.customers = customers
        self.mixed = mixed
    }

    /// The start of the workload, 2026-01-01, in ms since 1970.
    static let start: Int64 = 1_767_225_600_000
    static let recordBytes = 200
    static let idBytes = 16

    static func id(_ letter: UInt8, _ number: Int) -> [UInt8] {
        let digits = Array(String(number).utf8)
        return [letter] + [UInt8](repeating: UInt8(ascii: "0"), count: idBytes - 1 - digits.count) + digits
    }

    var firstMixedEvent: Int { ordersPerCustomer * customers }
    var count: Int { firstMixedEvent + mixed }

    struct Event {
        var isPurchase: Bool
        var customer: Int
        /// The event time, in ms.
        var time: Int64
    }

    /// A cookie's id is its customer's with this first letter.
    static let cookieLetter = UInt8(ascii: "v")

    func isFromCookie(_ event: Event, number: Int) -> Bool { hasCookies && !event.isPurchase && number % 4 == 0 }

    /// Returns the text that replaces the closing brace of an event's record, if any.
    func extraFields(of event: Event, number: Int) -> [UInt8]? {
        if isAnonymous { return Array(#","anonymous":true,"action":"cart"}"#.utf8) }
        if isFromCookie(event, number: number) { return Array(#","anonymous":true}"#.utf8) }
        if hasCookies && event.isPurchase && number >= firstMixedEvent && event.customer % 10 == 0 {
            return Array(#","also":[""#.utf8) + Workload.id(Workload.cookieLetter, event.customer) + Array(#""]}"#.utf8)
        }
        guard hasPortraits && event.isPurchase else { return nil }
        return Array(PortraitFields.text(customer: event.customer, number: number).utf8)
    }

    @inline(__always)
    func event(_ number: Int) -> Event {
        if number < firstMixedEvent {
            // Cycle through the customers, so that each customer's orders are spread over the period and are not
            // applied one after another.
            let step = max(1, orderDays * CivilTime.millisecondsPerDay / Int64(firstMixedEvent + 1))
            return Event(
                isPurchase: !isAnonymous, customer: number % customers, time: Workload.start + step * Int64(number))
        }
        var generator = SplitMix64(seed: UInt64(number))
        let random = generator.next()
        let mixedStart = Workload.start + mixedDay * CivilTime.millisecondsPerDay
        return Event(
            isPurchase: random & 7 == 0, customer: Int(((random >> 32) &* UInt64(customers)) >> 32),
            time: mixedStart + CivilTime.millisecondsPerDay * Int64(number - firstMixedEvent) / Int64(max(1, mixed)))
    }
}

/// Writes the records of a workload by copying a template and overwriting a few fields at fixed offsets.
final class RecordWriter {
    private let template: [UInt8]
    private var second: Int64 = .min
    private var secondText: [UInt8] = []

    private static let text =
        "{\"type\":\"purchase\",\"event_id\":\"e000000000000000\",\"customer_id\":\"c000000000000000\",\"order_id\":\"e000000000000000\","
        + "\"occurred_at\":\"2026-01-01T00:00:00.000Z\",\"amount\":\"100.00\",\"store\":\"s-001\"}"

    init() {
        var text = Array(RecordWriter.text.utf8)
        precondition(text.count <= Workload.recordBytes)
        // Pad with spaces before the closing brace, where JSON allows white space.
        text.insert(contentsOf: repeatElement(0x20, count: Workload.recordBytes - text.count), at: text.count - 1)
        template = text
    }

    /// The byte range of the customer id within a record.
    static let idRange =
        (fieldOffset(of: "\"customer_id\":\"")..<fieldOffset(of: "\"customer_id\":\"") + Workload.idBytes)

    private static func fieldOffset(of key: String) -> Int {
        let (text, key) = (Array(text.utf8), Array(key.utf8))
        guard let index = text.indices.first(where: { text[$0...].starts(with: key) }) else {
            preconditionFailure("the template does not contain \(key)")
        }
        return index + key.count
    }

    private static let fieldOffsets = (
        kind: fieldOffset(of: "\"type\":\""), event: fieldOffset(of: "\"event_id\":\""),
        customer: fieldOffset(of: "\"customer_id\":\""),
        order: fieldOffset(of: "\"order_id\":\""), time: fieldOffset(of: "\"occurred_at\":\""),
        amount: fieldOffset(of: "\"amount\":\"")
    )

    func write(_ event: Workload.Event, number: Int, to record: UnsafeMutableRawPointer) {
        record.copyMemory(from: template, byteCount: Workload.recordBytes)
        let fieldOffsets = RecordWriter.fieldOffsets
        if !event.isPurchase {
            // "click" is shorter than "purchase", so spaces after the comma fill the remaining bytes.
            let word: StaticString = "click\",   "
            (record + fieldOffsets.kind).copyMemory(from: word.utf8Start, byteCount: 10)
        }
        RecordWriter.digits(number, 15, record + fieldOffsets.event + 1)
        RecordWriter.digits(event.customer, 15, record + fieldOffsets.customer + 1)
        RecordWriter.digits(number, 15, record + fieldOffsets.order + 1)
        RecordWriter.digits(100 + number & 0x7F, 3, record + fieldOffsets.amount)
        let time = CivilTime.floorDivide(event.time, 1_000)
        if time != second {
            second = time
            secondText = Array(CivilTime.text(time * 1_000).utf8)
        }
        (record + fieldOffsets.time).copyMemory(from: secondText, byteCount: secondText.count)
        RecordWriter.digits(Int(event.time - time * 1_000), 3, record + fieldOffsets.time + 20)
    }

    @inline(__always)
    private static func digits(_ number: Int, _ count: Int, _ destination: UnsafeMutableRawPointer) {
        var rest = UInt64(number)
        for index in stride(from: count - 1, through: 0, by: -1) {
            destination.storeBytes(
                of: UInt8(0x30) + UInt8(truncatingIfNeeded: rest % 10), toByteOffset: index, as: UInt8.self)
            rest /= 10
        }
    }
}
