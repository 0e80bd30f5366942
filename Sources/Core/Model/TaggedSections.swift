// Reads and writes tagged sections, which let a binary format gain fields without a new layout. Snapshots and stored
// versions of the rules end with such sections.

/// A list of optional sections. Each consists of a tag (2 bytes), a length (4 bytes) and the contents. Sections appear
/// in ascending tag order.
///
/// A section holds data that decisions depend on, so a reader must reject unknown tags. Skipping the section would
/// silently lose that data.
extension ByteBuffer {
    /// Appends one section. `body` must append the section's contents to this buffer.
    package func appendSection(_ tag: some RawRepresentable<UInt16>, _ body: () -> Void) {
        append(tag.rawValue)
        let lengthOffset = count
        append(UInt32(0))
        body()
        replace(at: lengthOffset, with: UInt32(count - lengthOffset - 4))
    }
}

extension ByteReader {
    /// Reads sections up to the end of the bytes. `body` must read all of each section's contents.
    package mutating func readSections<Tag: RawRepresentable<UInt16>>(
        _ body: (Tag, inout ByteReader) throws(CorruptDataError) -> Void
    ) throws(CorruptDataError) {
        var previous: UInt16 = 0
        while remaining > 0 {
            let corruptData = CorruptDataError(offset: offset)
            let number: UInt16 = try read()
            guard number > previous, let tag = Tag(rawValue: number) else { throw corruptData }
            var contents = ByteReader(try readLengthPrefixed())
            try body(tag, &contents)
            guard contents.remaining == 0 else { throw corruptData }
            previous = number
        }
    }
}
