// Fuzzes the record decoder. Its result must not depend on earlier records or on the memory after the record, and
// accepted values must be within the limits.
import Codec
import Model

extension FuzzTarget {
    /// The first byte selects the mapping, and the second byte determines whether CloudEvents headers follow. The rest
    /// is the record.
    static let decoder = FuzzTarget(
        "decoder",
        tokens: [
            "{\"", "\":\"", "\",\"", "\"}", "\":{\"", "null", "true", "\"type\":", "purchase", "refund", "click",
            "order", "status", "counts", "gone", "pending", "updated_at", "returned", "event_id",
            "customer_id", "order_id", "amount", "currency", "occurred_at", "2026-11-23T10:00:00.123Z", "+08:00", "1e3",
            "-0.00", "999999999999999999", "EUR", "USD", "JPY", "\\u00e9", "\\ud83d\\ude00", "\\ud800", "data",
            "payload",
            "after", "op", "Order Completed", "messageId", "userId", "properties", "subject", "time", "1795428000123",
            "[[",
        ], check: { bytes throws(Finding) in try DecoderCheck(bytes).run() })
}

private struct DecoderCheck {
    private let mapping: Mapping
    private let headers: CloudEventAttributes?
    private let record: UnsafeRawBufferPointer

    private static let money = MoneyRules(
        currency: "EUR", exponent: 2,
        rates: [
            "USD": .init(rate: Decimal(coefficient: 925, scale: 3), exponent: 2),
            "JPY": .init(rate: Decimal(coefficient: 65, scale: 4), exponent: 0),
            // The smallest and the largest rate that the configuration accepts.
            "KWD": .init(rate: Decimal(coefficient: 1, scale: 18), exponent: 3),
            "UYW": .init(rate: Decimal(coefficient: 999_999_999_999_999_999, scale: -18), exponent: 4),
        ])

    private static let mappings: [Mapping] = {
        var custom = Mapping(
            topic: "pos", kindSource: .pointers(["/event"]),
            kinds: ["sale": .purchase, "return": .refund, "view": .click, "order": .order],
            fields: [
                .eventID: .pointers(["/id"]), .customerID: .pointers(["/member/id"]),
                .orderID: .pointers(["/order/no"]), .amount: .pointers(["/order/lines/1/total"]),
                .currency: .constant("USD"), .occurredAt: .pointers(["/a~1b/~0ts"]), .status: .constant("counts"),
                .returned: .pointers(["/order/back"]),
            ], timeUnit: .milliseconds)
        custom.clickDeduplicationMilliseconds = 1_000
        return [
            .native(topic: "t"), .cloudEvents(topic: "t"), .segment(topic: "t"), .debezium(topic: "t"), custom,
            inUnit(.seconds), inUnit(.microseconds),
        ]
    }()

    private static func inUnit(_ unit: TimeUnit) -> Mapping {
        var mapping = Mapping.native(topic: "t")
        mapping.timeUnit = unit
        return mapping
    }

    init(_ bytes: UnsafeRawBufferPointer) {
        var inputReader = FuzzInputReader(bytes)
        mapping = DecoderCheck.mappings[Int(inputReader.byte()) % DecoderCheck.mappings.count]
        if inputReader.byte() & 1 == 1 {
            var headers = CloudEventAttributes()
            for name in ["ce_type", "ce_id", "ce_subject", "ce_time"] {
                headers.addHeader(name, inputReader.optional { [UInt8]($0.lengthPrefixedBytes()) })
            }
            self.headers = headers
        } else {
            headers = nil
        }
        record = inputReader.remaining
    }

    func run() throws(Finding) {
        let freshDecoder = RecordDecoder(mapping, money: DecoderCheck.money)
        let baseline = try outcome(of: freshDecoder.decode(record, headers: headers), by: freshDecoder)
        // Earlier records, whether longer or shorter, must not affect the result.
        let reusedDecoder = RecordDecoder(mapping, money: DecoderCheck.money)
        for earlier in DecoderCheck.earlierRecords { _ = earlier.withUnsafeBytes { reusedDecoder.decode($0) } }
        let afterOtherRecords = try outcome(of: reusedDecoder.decode(record, headers: headers), by: reusedDecoder)
        // Stale bytes after the record in the decoder's buffer must not affect the result.
        for filler in [UInt8(0x7D), 0x22, 0xFF] {
            let fillerRecord = [UInt8](repeating: filler, count: record.count + 200)
            _ = fillerRecord.withUnsafeBytes { reusedDecoder.decode($0) }
            let withFiller = try outcome(of: reusedDecoder.decode(record, headers: headers), by: reusedDecoder)
            try Finding.require(
                withFiller == baseline, "followed by byte \(filler): \(withFiller), expected \(baseline)")
        }
        try Finding.require(
            afterOtherRecords == baseline, "after other records: \(afterOtherRecords), expected \(baseline)")
        // Records that are read ahead together with this one must not affect the result.
        let run =
            DecoderCheck.earlierRecords + [Array(record)] + DecoderCheck.earlierRecords.reversed() + [Array(record)]
        let batchedOutcomes = try outcomes(of: run, by: reusedDecoder)
        let individualOutcomes = try run.map { bytes throws(Finding) in try outcomes(of: [bytes], by: freshDecoder)[0] }
        try Finding.require(
            batchedOutcomes == individualOutcomes,
            "among other records: \(batchedOutcomes), separately: \(individualOutcomes)")
        let isJSON = StrictJSON.isObject(record, depth: Limits.jsonDepth)
        let isRejected = baseline == RejectionReason.notJSON.name
        try Finding.require(
            isJSON != isRejected, "\(isJSON ? "valid" : "invalid") JSON, but the decoder returns \(baseline)")
    }

    /// Decodes `run` while letting the decoder read ahead as far as it wants. Returns a description of each result.
    private func outcomes(of run: [[UInt8]], by decoder: RecordDecoder) throws(Finding) -> [String] {
        let all = ByteBuffer()
        for record in run { all.append(contentsOf: record) }
        var start = 0
        let records = run.map { record in
            defer { start += record.count }
            return UnsafeRawBufferPointer(rebasing: all.bytes[start..<start + record.count])
        }
        var outcomes: [String] = []
        var read = 0
        for (number, record) in records.enumerated() {
            if number == read { read += decoder.readAhead(records.count - number) { records[number + $0] } }
            outcomes.append(try outcome(of: decoder.decode(record, headers: headers), by: decoder))
        }
        return outcomes
    }

    private static let earlierRecords: [[UInt8]] = [
        Array(#"{"type":"purchase","event_id":"\#(String(repeating: "e", count: 5_000))""#.utf8),
        Array(#"{"type":"click","event_id":"e","customer_id":"c","occurred_at":"2026-11-23T10:00:00Z"}"#.utf8), [0x7B],
    ]

    /// Checks that a result is within the limits, and returns a description of it.
    private func outcome(of decoded: Decoded, by decoder: RecordDecoder) throws(Finding) -> String {
        switch decoded {
        case .skipped: return "skipped"
        case .pendingOrder:
            let event = decoder.event.pointee
            try Finding.require(
                (Limits.earliestTime..<Limits.latestTime).contains(event.occurredAt), "the time is out of range")
            return "pending \(try text(event.customer, 1...Limits.customerIDBytes)) \(event.occurredAt)"
        case .rejected(let rejection):
            return rejection.reason.name + (rejection.field.map { " \($0): \(rejection.message)" } ?? "")
        case .event:
            let event = decoder.event.pointee
            let customer = try text(event.customer, 1...Limits.customerIDBytes)
            let id = try text(event.event, 1...Limits.eventIDBytes)
            let order = try text(event.order, 1...Limits.eventIDBytes)
            try Finding.require(
                event.occurredAt >= Limits.earliestTime && event.occurredAt < Limits.latestTime,
                "the time \(event.occurredAt) is out of range")
            if let amount = event.amount {
                try Finding.require(
                    (0...Limits.amountMinorUnits).contains(amount) && event.kind != .click, "invalid amount \(amount)")
            } else {
                try Finding.require(![.purchase, .order].contains(event.kind), "a \(event.kind) without an amount")
            }
            let orderState = event.kind == .order ? " \(try text(decoder.orderState.pointee))" : ""
            return
                "\(event.kind) \(customer) \(id) \(order) \(event.occurredAt) \(event.amount ?? -1) \(event.isBackfill)\(orderState)"
        }
    }

    private func text(_ orderState: OrderState) throws(Finding) -> String {
        if let returned = orderState.returned {
            try Finding.require((0...Limits.amountMinorUnits).contains(returned), "invalid refunded amount \(returned)")
        }
        if let updated = orderState.updatedAt {
            try Finding.require(
                updated >= Limits.earliestTime && updated < Limits.latestTime, "the time \(updated) is out of range")
        }
        return "\(orderState.isVoided) \(orderState.updatedAt ?? -1) \(orderState.returned ?? -1)"
    }

    private func text(_ bytes: UnsafeRawBufferPointer, _ lengths: ClosedRange<Int>) throws(Finding) -> String {
        guard lengths.contains(bytes.count), let text = String(validating: bytes, as: UTF8.self) else {
            throw Finding("an invalid id of \(bytes.count) bytes was accepted: \(Array(bytes.prefix(50)))")
        }
        return text
    }
}
