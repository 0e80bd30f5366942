// Tests that tagged sections round-trip, and that a reader refuses whatever it cannot read in full. A tagged section is
// an optional part of a binary format. It consists of a tag, a length and the contents.
import Model
import Testing

@Suite struct TaggedSectionTests {
    private enum Tag: UInt16 {
        case first = 1
        case second = 300
    }

    /// Reads sections that each hold one byte.
    private func read(_ bytes: [UInt8]) throws -> [Tag: UInt8] {
        try bytes.withUnsafeBytes { bytes in
            var found: [Tag: UInt8] = [:]
            var reader = ByteReader(bytes)
            try reader.readSections { (tag: Tag, contents) throws(ByteReader.CorruptDataError) in
                found[tag] = try contents.read(UInt8.self)
            }
            return found
        }
    }

    private static let first: [UInt8] = [1, 0, 1, 0, 0, 0, 7]
    private static let second: [UInt8] = [44, 1, 1, 0, 0, 0, 9]

    @Test func sectionsAreOptionalAndRoundTrip() throws {
        let buffer = ByteBuffer()
        buffer.appendSection(Tag.first) { buffer.append(UInt8(7)) }
        buffer.appendSection(Tag.second) { buffer.append(UInt8(9)) }
        #expect(buffer.array == TaggedSectionTests.first + TaggedSectionTests.second)
        #expect(try read(buffer.array) == [.first: 7, .second: 9])
        #expect(try read(TaggedSectionTests.second) == [.second: 9])
        #expect(try read([]) == [:])
    }

    @Test func invalidSectionsAreRefused() {
        let (first, second) = (TaggedSectionTests.first, TaggedSectionTests.second)
        let invalid: [String: [UInt8]] = [
            "unknown tag": [2, 0, 1, 0, 0, 0, 7], "out of order": second + first, "repeated": first + first,
            "unread contents": [1, 0, 2, 0, 0, 0, 7, 7], "contents too short": [1, 0, 0, 0, 0, 0] + second,
            "length beyond the end": [1, 0, 255, 255, 255, 255, 7],
        ]
        for (name, bytes) in invalid {
            #expect(throws: ByteReader.CorruptDataError.self, "\(name)") { try read(bytes) }
        }
        for length in 1..<first.count {
            #expect(throws: ByteReader.CorruptDataError.self) { try read(Array(first[..<length])) }
        }
    }
}
