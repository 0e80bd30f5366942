// Tests that the intake's state records survive encoding and decoding, whatever bytes the source names and order ids
// contain. The intake is the stage that maps source records to events and repartitions them by customer id.
import Testing

@testable import Worker

@Suite struct IntakeStateRecordTests {
    static let records: [IntakeStateRecord] = [
        .format(1), .group("rfmd-eu"), .placement(.murmur2), .placement(.crc32), .readUntil(1_735_732_800_000),
        .positions(source: "shop.orders", [0, 17, 4_000_000_000]), .positions(source: "new", []),
        .owner(source: "north", order: Array("1001".utf8), customer: Array("c1".utf8)),
        .owner(source: "a/b%2F", order: Array("1001/2".utf8), customer: Array("小满".utf8)),
        .owner(source: "", order: [0xFF, 0x2F], customer: nil),
        .sale(key: .max, value: [0x61, 0xFE, 0xFF, 0xFF]), .sale(key: 7, value: nil),
    ]

    @Test(arguments: records) func stateRecordsSurviveARoundTrip(record: IntakeStateRecord) {
        let value = record.value
        let read = record.key.withUnsafeBytes { key in
            value.map { $0.withUnsafeBytes { IntakeStateRecord(key: key, value: $0) } }
                ?? IntakeStateRecord(key: key, value: nil)
        }
        #expect(read == record)
    }

    @Test(arguments: [
        ("", "1"), ("format", "x"), ("placement", "round-robin"), ("positions/a", "1 x"), ("owner/a", "b"),
    ])
    func malformedStateRecordsAreRejected(key: String, value: String) {
        let record = Array(key.utf8).withUnsafeBytes { key in
            Array(value.utf8).withUnsafeBytes { IntakeStateRecord(key: key, value: $0) }
        }
        #expect(record == nil)
    }
}
