// Inspects the start of a file to tell NDJSON event files from a shop's exported tables, and to find out what the
// events contain.
import Import
import Model

package struct EventFileStart {
    private let bytes: [UInt8]

    package init(_ file: DiskFile) {
        var start = [UInt8](repeating: 0, count: min(file.size, 1 << 20))
        // Ignore read errors here. They are reported later, when the whole file is read.
        let count = start.withUnsafeMutableBytes { (try? file.read(at: 0, into: $0)) ?? 0 }
        // Drop zero bytes, so that ASCII text in UTF-16 looks the same as in UTF-8.
        bytes = start.prefix(count).filter { $0 != 0 }
    }

    /// Whether the first line is JSON, possibly after a key and a tab. This is also true for JSON files that are not
    /// NDJSON, because the event file reader gives a better error message for them.
    package var isJSON: Bool {
        let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF, 0xFE, 0xFF]
        let line = bytes.drop { $0 <= 0x20 || byteOrderMark.contains($0) }.prefix { $0 != 0x0A && $0 != 0x0D }
        let compact = line.prefix(4_096).filter { $0 != 0x20 }
        if compact.first == UInt8(ascii: "{") || compact.elementsEqual("[".utf8) { return true }
        return compact.starts(with: "[{".utf8) || compact.firstRange(of: "\t{\"".utf8) != nil
    }

    /// The well-known customer attributes, order dimensions and click actions that occur in the events.
    package var wellKnownNames: PortraitSchema {
        let compact = bytes.filter { $0 != 0x20 }
        func has(_ text: String) -> Bool { compact.firstRange(of: text.utf8) != nil }
        let usual = PortraitSchema.usual
        return PortraitSchema(
            attributes: has("\"attributes\":") ? usual.attributes.filter { has("\"\($0.name)\":") } : [],
            dimensions: usual.dimensions.filter { has("\"\($0)\":") },
            actions: has("\"action\":") ? ["view", "cart", "share", "review"] : [])
    }

    /// The number of times that each currency code appears in a `currency` member.
    package var currencyCounts: [String: Int] {
        var counts: [String: Int] = [:]
        for key in bytes.ranges(of: "\"currency\"".utf8) {
            let value = bytes[key.upperBound...].prefix(12).drop { $0 == 0x20 || $0 == UInt8(ascii: ":") }
            let code = String(decoding: value.dropFirst().prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self)
                .uppercased()
            if Currencies.exponent(code) != nil { counts[code, default: 0] += 1 }
        }
        return counts
    }
}
