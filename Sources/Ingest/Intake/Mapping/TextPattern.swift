// What a value is compared with: a text without regard to case and to blanks around it, in which `*` is anything.
import Model

package struct TextPattern: Sendable, Equatable {
    /// Between the stars, in small letters.
    private let parts: [[UInt8]]
    private let isASCII: Bool
    /// Many databases have 1 for true and 0 for false.
    private let numeral: UInt8?
    /// It holds if there is nothing.
    let isNothing: Bool

    package init(_ text: String) {
        isASCII = text.utf8.allSatisfy { $0 < 0x80 }
        let plain = UnsafeRawBufferPointer.trimmed(Array(text.lowercased().utf8))
        parts = plain.split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false).map { Array($0) }
        isNothing = false
        numeral = plain.elementsEqual("true".utf8) ? 0x31 : plain.elementsEqual("false".utf8) ? 0x30 : nil
    }

    private init() { (parts, isASCII, numeral, isNothing) = ([], true, nil, true) }

    /// Holds where nothing stands: no such place, null, or a text without a letter.
    package static let nothing = TextPattern()

    /// `*` alone: whatever it is.
    var isAnything: Bool { parts.count == 2 && parts[0].isEmpty && parts[1].isEmpty }

    func matches(_ text: UnsafeRawBufferPointer) -> Bool {
        if isNothing { return false }
        if let numeral, text.trimmed.elementsEqual([numeral]) { return true }
        if isASCII || parts.count > 1 && isAnything { return matchesPlain(text.trimmed) }
        // Other alphabets have small letters too.
        return Array(String(decoding: text.trimmed, as: UTF8.self).lowercased().utf8).withUnsafeBytes(matchesPlain)
    }

    private func matchesPlain(_ text: UnsafeRawBufferPointer) -> Bool {
        if parts.count == 1 { return text.count == parts[0].count && TextPattern.stands(parts[0], in: text, at: 0) }
        guard let first = parts.first, let last = parts.last, text.count >= first.count + last.count,
            TextPattern.stands(first, in: text, at: 0), TextPattern.stands(last, in: text, at: text.count - last.count)
        else { return false }
        var at = first.count
        let end = text.count - last.count
        for part in parts.dropFirst().dropLast() {
            while at + part.count <= end, !TextPattern.stands(part, in: text, at: at) { at += 1 }
            if at + part.count > end { return false }
            at += part.count
        }
        return true
    }

    @inline(__always)
    private static func stands(_ part: [UInt8], in text: UnsafeRawBufferPointer, at place: Int) -> Bool {
        for index in part.indices where text[place + index].lowercased != part[index] { return false }
        return true
    }
}

extension UnsafeRawBufferPointer {
    /// Without blanks and ends of lines around it.
    var trimmed: UnsafeRawBufferPointer {
        var (first, end) = (0, count)
        while first < end, self[first] <= 0x20 { first += 1 }
        while first < end, self[end - 1] <= 0x20 { end -= 1 }
        return first == 0 && end == count ? self : UnsafeRawBufferPointer(rebasing: self[first..<end])
    }

    static func trimmed(_ bytes: [UInt8]) -> [UInt8] { bytes.withUnsafeBytes { Array($0.trimmed) } }
}
