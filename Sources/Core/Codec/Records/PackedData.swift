// CloudEvents' `data_base64`: reads a record anew with its data in the clear. Seldom needed, so it is simple, not fast.
import CSimdJSON
import Model

package final class PackedData {
    private let parser: OpaquePointer = csj_parser_new(UInt32(Limits.jsonDepth))
    /// Finds nothing, and so tells only whether something is a JSON object.
    private let nothing: OpaquePointer = csj_plan_new()

    deinit {
        csj_parser_free(parser)
        csj_plan_free(nothing)
    }

    /// Replaces `values` by those that `plan` finds in `record` when what `text` packs stands at `/data`; they are valid until the next call. Data
    /// that are no JSON object have no fields to be read, and change nothing.
    func unpack(
        _ text: UnsafeRawBufferPointer, of record: UnsafeRawBufferPointer, _ plan: OpaquePointer,
        into values: UnsafeMutablePointer<csj_value>
    ) {
        guard let data = PackedData.unpacked(text), read(data, nothing, values),
            let end = record.lastIndex(of: UInt8(ascii: "}"))
        else { return }
        // Of two keys with one name the last counts.
        let whole = record[..<end] + Array(",\"data\":".utf8) + data + [UInt8(ascii: "}")]
        // One level deeper they may be too deep.
        if read(Array(whole), nothing, values) { _ = read(Array(whole), plan, values) }
    }

    private func read(_ json: [UInt8], _ plan: OpaquePointer, _ values: UnsafeMutablePointer<csj_value>) -> Bool {
        json.withUnsafeBytes {
            csj_add(parser, $0.baseAddress, $0.count)
            return csj_next(parser, plan, $0.baseAddress, values)
        }
    }

    /// RFC 4648 with its first alphabet; nil if it is not that, or nothing.
    package static func unpacked(_ text: some Sequence<UInt8>) -> [UInt8]? {
        var bytes: [UInt8] = []
        var (bits, count, padding) = (0 as UInt32, 0, 0)
        for letter in text {
            let value: UInt8
            switch letter {
            case UInt8(ascii: "="):
                padding += 1
                continue
            case UInt8(ascii: "A")...UInt8(ascii: "Z"): value = letter - UInt8(ascii: "A")
            case UInt8(ascii: "a")...UInt8(ascii: "z"): value = letter - UInt8(ascii: "a") + 26
            case UInt8(ascii: "0")...UInt8(ascii: "9"): value = letter - UInt8(ascii: "0") + 52
            case UInt8(ascii: "+"): value = 62
            case UInt8(ascii: "/"): value = 63
            default: return nil
            }
            if padding > 0 { return nil }
            (bits, count) = (bits << 6 | UInt32(value), count + 1)
            if count % 4 != 1 { bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32([0, 0, 4, 2][count % 4]))) }
        }
        let isWhole = count % 4 != 1 && padding <= 2 && (padding == 0 || (count + padding) % 4 == 0)
        return isWhole && !bytes.isEmpty ? bytes : nil
    }
}
