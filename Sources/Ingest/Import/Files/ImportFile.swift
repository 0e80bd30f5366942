// The interface through which the import reads a file. It allows repeated reads at any offset.

package protocol ImportFile: AnyObject {
    /// The path as the user gave it.
    var name: String { get }
    var size: Int { get }
    /// Reads the available bytes, up to the size of the buffer. Returns the number of bytes read, or 0 at the end of
    /// the file.
    func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int
}

package enum FileNames {
    /// Returns whether the file extension indicates a workbook or a compressed file, either of which may hold orders.
    package static func isWorkbookOrArchive(_ name: String) -> Bool {
        let lowercased = name.lowercased()
        return suffixes.contains { lowercased.hasSuffix($0) }
    }

    private static let suffixes = [
        ".xlsx", ".xls", ".xlsm", ".xlsb", ".ods", ".numbers", ".zip", ".gz", ".zst", ".xz", ".7z",
    ]
}

extension ImportFile {
    /// The file name without its directories.
    var shortName: String { String(name.split(separator: "/").last ?? "") }

    func firstBytes(_ count: Int) throws(Refusal) -> [UInt8] {
        let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: min(count, size), alignment: 1)
        defer { bytes.deallocate() }
        var filled = 0
        while filled < bytes.count {
            let count = try read(at: filled, into: UnsafeMutableRawBufferPointer(rebasing: bytes[filled...]))
            if count == 0 { break }
            filled += count
        }
        return Array(bytes[..<filled])
    }
}
