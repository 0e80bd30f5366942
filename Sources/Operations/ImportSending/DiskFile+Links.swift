// Checks whether an event file links or merges customer ids, without parsing the file. Such a file needs `identity` to
// be enabled in the configuration.

extension DiskFile {
    /// Whether the file contains the JSON string `also` or `merge`.
    package var mentionsLinks: Bool {
        let words = [Array("\"also\"".utf8), Array("\"merge\"".utf8)]
        let (step, overlap) = (1 << 20, 6)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: step + overlap, alignment: 1)
        defer { buffer.deallocate() }
        for offset in stride(from: 0, to: size, by: step) {
            // Ignore read errors here. They are reported later, when the events are replayed.
            let bytes = buffer[..<((try? read(at: offset, into: buffer)) ?? 0)]
            for index in bytes.indices.dropLast() where bytes[index] == UInt8(ascii: "\"") {
                guard bytes[index + 1] == UInt8(ascii: "a") || bytes[index + 1] == UInt8(ascii: "m") else { continue }
                if words.contains(where: { bytes[index...].starts(with: $0) }) { return true }
            }
        }
        return false
    }
}
