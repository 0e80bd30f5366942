// Tests that a record decodes the same way with and without read-ahead, whatever its neighbours contain. With
// read-ahead, the decoder parses several consecutive records as one batch.
import Codec
import Model
import TestSupport
import Testing

@Suite struct ReadAheadTests {
    private static let validRecord = purchase()
    /// Includes broken records that end in the middle of a JSON token, and fragments that start in the middle of a
    /// token.
    private static let edgeCases: [[UInt8]] = [
        Array(validRecord.utf8), Array(purchase("order_id", #""o\u0031\n""#).utf8),
        Array(purchase("customer_id", "\"\"").utf8),
        Array(#"{"type":"purchase"#.utf8), Array(#"{"type":"purchase\"#.utf8), Array(#"{"type":"purchase\\"#.utf8),
        Array((validRecord + "\\").utf8), Array((validRecord + "\"").utf8), Array(#"":"x"}"#.utf8), Array("}".utf8),
        Array("{".utf8),
        Array("]".utf8), Array("[".utf8), Array(",".utf8), Array(":1}".utf8), Array("12".utf8), Array(" \n\t".utf8),
        Array("\u{1}".utf8), Array("{\"type\":\"é".utf8).dropLast(), [0xA9, 0x22, 0x7D], [0xF0, 0x9F],
    ]
    private static let texts: [[UInt8]?] =
        edgeCases + [nil, [], Array(purchase("event_id", "\"\(String(repeating: "e", count: 20_000))\"").utf8)]

    private static func describe(_ decoded: Decoded, by decoder: RecordDecoder) -> String {
        switch decoded {
        case .skipped: return "skipped"
        case .rejected(let rejection): return "\(rejection.reason) \(rejection.field ?? "-")"
        case .event, .pendingOrder:
            let event = decoder.event.pointee
            func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
            return
                "\(event.kind) \(text(event.customer)) \(text(event.event)) \(text(event.order)) \(event.occurredAt) \(event.amount ?? -1)"
        }
    }

    private static func decoded(_ records: [[UInt8]?], readsAhead: Bool) -> [String] {
        let values = records.map { record in
            record.map { bytes in
                let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 1)
                copy.copyBytes(from: bytes)
                return UnsafeRawBufferPointer(copy)
            }
        }
        defer { for value in values { value?.deallocate() } }
        let decoder = RecordDecoder(.native(topic: "t"), money: euro)
        var read = 0
        return values.indices.map { number in
            if readsAhead && read == number {
                read += decoder.readAhead(values.count - number) { values[number + $0] }
            }
            return describe(decoder.decode(values[number]), by: decoder)
        }
    }

    @Test func neighbouringRecordsDoNotAffectEachOther() {
        let individualResults = ReadAheadTests.texts.map { ReadAheadTests.decoded([$0], readsAhead: false)[0] }
        #expect(individualResults[0] == "purchase c7 e1 o1 1795428000123 12345")
        for first in ReadAheadTests.texts.indices {
            for second in ReadAheadTests.texts.indices {
                // A valid record comes last, so that the others have something to corrupt.
                let run = [first, second, 0]
                #expect(
                    ReadAheadTests.decoded(run.map { ReadAheadTests.texts[$0] }, readsAhead: true)
                        == run.map { individualResults[$0] },
                    "records \(first) and \(second)")
            }
        }
    }

    @Test func runsOfAnyLengthAreReadToTheirEnd() {
        var random = RandomSource(seed: 5)
        for _ in 0..<200 {
            let records = (0..<random.int(0...30)).map { _ in
                random.one(in: 3) ? random.pick(ReadAheadTests.texts) : Array(ReadAheadTests.validRecord.utf8)
            }
            #expect(
                ReadAheadTests.decoded(records, readsAhead: true) == ReadAheadTests.decoded(records, readsAhead: false))
        }
    }
}
