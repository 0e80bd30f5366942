// The interface through which the import reads a file. It allows repeated reads at any offset.

package protocol ImportFile: AnyObject {
    /// The path as the user gave it.
    var name: String { get }
    var size: Int { get }
    /// Reads the available bytes, up to the size of the buffer. Returns the number of bytes read, or 0 at the end of
    /// the file.
    func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int
}

/// Picks the files of a folder or a zip archive that may hold orders. Their content then decides how they are read.
package struct FileSelection {
    /// The names of the files to read, sorted.
    package private(set) var tables: [String] = []
    /// The names of the files that may hold orders in a format that the import cannot read, sorted.
    package private(set) var unread: [String] = []

    /// `suffixes` are further extensions of files to read.
    package init(_ names: [String], alsoEndingWith suffixes: [String] = []) {
        var others: [String] = []
        for name in names.sorted() where !name.hasSuffix("/") && !name.hasPrefix("__MACOSX/") {
            let file = name.split(separator: "/").last?.lowercased() ?? ""
            // A name such as `~$orders.xlsx` is the lock file of an open workbook.
            if file.hasPrefix(".") || file.hasPrefix("~$") { continue }
            if ["readme.txt", "license.txt", "licence.txt"].contains(file) { continue }
            let isTable = Self.readable.contains { file.hasSuffix($0) || file.hasSuffix($0 + ".gz") }
            if isTable || suffixes.contains(where: file.hasSuffix) {
                tables.append(name)
            } else if Self.foreign.contains(where: file.hasSuffix) {
                unread.append(name)
            } else {
                others.append(name)
            }
        }
        // If there is nothing else to read, these files are opened after all, so that the refusal names their format.
        if tables.isEmpty { (tables, unread) = (unread.isEmpty && others.count == 1 ? others : unread, []) }
    }

    /// Returns the report's line about a file that is not read.
    package static func note(unread path: String) -> UnreadPart {
        UnreadPart(path, "unsupported file format (unpack it or save it as XLSX)")
    }

    private static let readable = [".csv", ".tsv", ".txt", ".xlsx", ".xlsm", ".xls", ".zip"]
    private static let foreign = [
        ".xlsb", ".ods", ".numbers", ".parquet", ".json", ".dbf", ".gz", ".tgz", ".tar", ".bz2", ".zst", ".xz", ".7z",
        ".rar",
    ]
}

extension ImportFile {
    /// The file name without its directories.
    package var shortName: String { String(name.split(separator: "/").last ?? "") }

    package func forEachChunk(_ body: (UnsafeRawBufferPointer) throws(Refusal) -> Void) throws(Refusal) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 18, alignment: 16)
        defer { buffer.deallocate() }
        var offset = 0
        while case let count = try read(at: offset, into: buffer), count > 0 {
            offset += count
            try body(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
        }
    }

    package func firstBytes(_ count: Int) throws(Refusal) -> [UInt8] {
        let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 1)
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
