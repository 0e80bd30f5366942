// What the server-side libraries of Segment and RudderStack send. Their credential is a write key, which they give as
// the user of Basic authentication, as `writeKey` in the body, or as both.
import Codec

struct TrackerRequest {
    /// The libraries append one of these to the address that they are given.
    static let paths = ["/v1/batch", "/v1/import", "/v1/import/"]
    /// The most calls in one batch. The key may be public, and a call needs only three bytes.
    static let maxCalls = 10_000
    static let minCallBytes = "{},".utf8.count

    /// At most one from the header and one from the body, so that a request cannot try many keys.
    let writeKeys: [[UInt8]]
    /// The body, in which every `writeKey` is an empty string.
    let body: [UInt8]

    init(headers: [String: String], body: [UInt8]) {
        let ranges = Self.writeKeyRanges(in: body)
        var (cleaned, start) = ([UInt8](), 0)
        for range in ranges {
            cleaned += body[start..<range.lowerBound]
            start = range.upperBound
        }
        self.body = cleaned + body[start...]
        // Some encoders escape a slash.
        let inBody = ranges.last.map { body[$0].filter { $0 != UInt8(ascii: "\\") } }
        writeKeys = [Self.basicUser(headers["authorization"]), inBody].compactMap { $0 }
    }

    func hasKey(among keys: [[UInt8]]) -> Bool { keys.contains { ReceiveRoute.Kind.isListed($0, in: writeKeys) } }

    private static func basicUser(_ header: String?) -> [UInt8]? {
        guard let words = header?.split(separator: " "), words.count == 2, words[0].lowercased() == "basic",
            let credentials = Base64.decodeKey(words[1].utf8)
        else { return nil }
        return credentials.last == UInt8(ascii: ":") ? Array(credentials.dropLast()) : credentials
    }

    /// Finds the text of each `writeKey` without parsing the body, which is not yet known to be authentic. This also
    /// removes the key from invalid JSON, which becomes a dead letter.
    private static func writeKeyRanges(in body: [UInt8]) -> [Range<Int>] {
        let (name, quote) = (Array(#""writeKey""#.utf8), UInt8(ascii: "\""))
        var (ranges, index) = ([Range<Int>](), 0)
        func skip(_ byte: UInt8) -> Bool {
            while index < body.count && body[index] <= UInt8(ascii: " ") { index += 1 }
            guard index < body.count, body[index] == byte else { return false }
            index += 1
            return true
        }
        while index + name.count < body.count {
            guard body[index] == quote, body[index + 1] == name[1], body[index...].starts(with: name) else {
                index += 1
                continue
            }
            index += name.count
            guard skip(UInt8(ascii: ":")), skip(quote) else { continue }
            let start = index
            while index < body.count && body[index] != quote { index += body[index] == UInt8(ascii: "\\") ? 2 : 1 }
            ranges.append(start..<min(index, body.count))
        }
        return ranges
    }
}
