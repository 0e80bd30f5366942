// Tests the encoding of the records that carry out erasures and merges.
import Codec
import Model
import Testing

@Suite struct ControlRecordTests {
    private func decode(_ bytes: [UInt8]) -> ControlRecord? { bytes.withUnsafeBytes { ControlRecord($0) } }

    @Test(arguments: [ControlRecord.Kind.erase, .leave, .state, .suspend, .join, .filler])
    func everyFieldIsReadBack(kind: ControlRecord.Kind) {
        var record = ControlRecord(kind)
        #expect(decode(record.encoded) == record)
        (record.time, record.merge, record.isLast) = (-5, 77, true)
        (record.survivor, record.state) = (Array("客7".utf8), [0, 255])
        #expect(decode(record.encoded) == record)
        (record.isLast, record.announcesUnknown) = (false, true)
        #expect(decode(record.encoded) == record)
    }

    @Test func otherValuesAreNotControlRecords() {
        var record = ControlRecord(.leave)
        let whole = record.encoded
        for count in whole.indices { #expect(decode(Array(whole[..<count])) == nil) }
        #expect(decode(Array(#"{"type":"erase","customer_id":"c7"}"#.utf8)) == nil)
        #expect(decode(ControlRecord(.erase, time: Limits.latestTime).encoded) == nil)
        record.survivor = [UInt8](repeating: 65, count: Limits.customerIDBytes + 1)
        #expect(decode(record.encoded) == nil)
    }
}
