// The value of the `q` parameter, a case-insensitive substring search on customer ids and contacts (such as names). In
// ids, only the case of ASCII letters is ignored.

struct SearchText: Sendable, Hashable {
    /// The text with its ASCII letters uppercased.
    private let bytes: [UInt8]
    /// The uppercased text, set only if it contains a cased non-ASCII letter. Otherwise contacts can be matched without
    /// decoding.
    private let uppercased: [UInt8]?

    init(_ text: String) {
        bytes = text.utf8.map(SearchText.uppercased)
        let needsDecoding = text.unicodeScalars.contains { !$0.isASCII && $0.properties.isCased }
        uppercased = needsDecoding ? Array(text.uppercased().utf8) : nil
    }

    private static func uppercased(_ byte: UInt8) -> UInt8 { byte >= 0x61 && byte <= 0x7A ? byte - 0x20 : byte }

    private static func contains(_ text: UnsafeRawBufferPointer, _ part: [UInt8]) -> Bool {
        text.count >= part.count
            && (0...text.count - part.count).contains { start in
                part.indices.allSatisfy { uppercased(text[start + $0]) == part[$0] }
            }
    }

    func isPart(ofID id: UnsafeRawBufferPointer) -> Bool { SearchText.contains(id, bytes) }

    func isPart(ofContact contact: UnsafeRawBufferPointer) -> Bool {
        guard let uppercased else { return SearchText.contains(contact, bytes) }
        var text = String(decoding: contact, as: UTF8.self).uppercased()
        return text.withUTF8 { SearchText.contains(UnsafeRawBufferPointer($0), uppercased) }
    }
}
