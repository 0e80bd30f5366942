// Handles the `data_base64` attribute of CloudEvents by decoding it and parsing the record again. This is rarely
// needed, so the code favours simplicity over speed.
import CSimdJSON
import Model

final class Base64Data {
    private let parser: OpaquePointer = csj_parser_new(UInt32(Limits.jsonDepth))
    /// An extraction plan without JSON pointers. Parsing with it only checks that the input is a JSON object.
    private let emptyPlan: OpaquePointer = csj_plan_new()

    deinit {
        csj_parser_free(parser)
        csj_plan_free(emptyPlan)
    }

    /// Decodes the Base64 in `text`, inserts it into `record` at `/data`, and replaces `values` with the values that
    /// `plan` then finds. The new values are valid until the next call. If the data is not a JSON object, it has no
    /// fields to read and nothing changes.
    func unpack(
        _ text: UnsafeRawBufferPointer, of record: UnsafeRawBufferPointer, _ plan: OpaquePointer,
        into values: UnsafeMutablePointer<csj_value>
    ) {
        guard let data = Base64.decodeValue(text), read(data, emptyPlan, values),
            let end = record.lastIndex(of: UInt8(ascii: "}"))
        else { return }
        // If a key occurs twice the last one wins, so this overrides any existing `data`.
        let rebuiltRecord = record[..<end] + Array(",\"data\":".utf8) + data + [UInt8(ascii: "}")]
        // Validate the rebuilt record first, because the data is now one level deeper and may exceed the depth limit.
        if read(Array(rebuiltRecord), emptyPlan, values) { _ = read(Array(rebuiltRecord), plan, values) }
    }

    private func read(_ json: [UInt8], _ plan: OpaquePointer, _ values: UnsafeMutablePointer<csj_value>) -> Bool {
        json.withUnsafeBytes {
            csj_add(parser, $0.baseAddress, $0.count)
            return csj_next(parser, plan, $0.baseAddress, values)
        }
    }
}
