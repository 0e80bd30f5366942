// Searches an SQLite file for a customer id. The search covers every table and also the file's raw bytes, which may
// still hold deleted rows.
import Glibc
import Model
import SQLite

struct DatabaseSearch {
    private let matcher: IDMatcher
    /// The id may also occur inside the longer id of another customer, as `ann@example.com` does in
    /// `joann@example.com`. For each such occurrence in the tables, this set holds the bytes before and after the id.
    /// The search of the raw bytes ignores any match that is surrounded by the same bytes.
    private var longerIDSurroundings: Set<Surroundings> = []

    private struct Surroundings: Hashable {
        var before: [UInt8]
        var after: [UInt8]
    }

    private static let surroundingBytes = 4

    init(_ matcher: IDMatcher) { self.matcher = matcher }

    private static func identifier(_ name: String) -> String { "\"\(name.replacing("\"", with: "\"\""))\"" }

    /// Returns the number of rows that contain the id. Numbers are never compared, because ids are stored as bytes or
    /// text.
    mutating func rows(in path: String) throws(DatabaseFailure) -> Int {
        let database = try Database(path)
        let tables = try database.rows("SELECT name FROM sqlite_master WHERE type = 'table'") { $0.text(0) }
        var (count, values) = (0, Set<Surroundings>())
        for table in tables {
            let columns = try database.rows("SELECT name FROM pragma_table_info(?)", .text(table)) { row in
                let name = DatabaseSearch.identifier(row.text(0))
                return "CASE WHEN typeof(\(name)) IN ('text', 'blob') THEN CAST(\(name) AS BLOB) END"
            }
            let condition = columns.map { "instr(\($0), ?1) OR instr(\($0), ?2)" }.joined(separator: " OR ")
            let query =
                "SELECT \(columns.joined(separator: ", ")) FROM \(DatabaseSearch.identifier(table)) WHERE \(condition)"
            try database.run(query, .bytes(matcher.id), .bytes(matcher.quoted)) { row in
                var isMatch = false
                for column in columns.indices {
                    row.bytes(Int32(column)).withUnsafeBytes { value in
                        if matcher.isInValue(value) { isMatch = true }
                        values.formUnion(surroundings(in: value))
                    }
                }
                if isMatch { count += 1 }
            }
        }
        longerIDSurroundings.formUnion(values)
        return count
    }

    private func surroundings(in value: UnsafeRawBufferPointer) -> [Surroundings] {
        guard matcher.isDistinctive else { return [] }
        return IDMatcher.ranges(of: matcher.id, in: value).filter { IDMatcher.isPartOfLongerID($0, in: value) }.map {
            Surroundings(
                before: Array(value[..<$0.lowerBound].suffix(DatabaseSearch.surroundingBytes)),
                after: Array(value[$0.upperBound...].prefix(DatabaseSearch.surroundingBytes)))
        }
    }

    /// Returns the number of times that the id's bytes occur in a file. Call `rows` on the database first.
    func occurrences(in path: String) throws(TextFailure) -> Int {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        if file < 0 && errno == ENOENT { return 0 }
        if file < 0 { throw TextFailure(text: String(cString: strerror(errno))) }
        defer { close(file) }
        let (piece, margin, buffer) = (1 << 20, DatabaseSearch.surroundingBytes, ByteBuffer())
        var (start, count) = (0, 0)
        while true {
            // Read each piece with some overlap, so that a match that spans two pieces is still found.
            let lead = min(start, margin)
            let length = lead + piece + matcher.id.count + margin
            buffer.removeAll()
            let read = buffer.appendBytes(atMost: length) { pread(file, $0, length, start - lead) }
            if read < 0 { throw TextFailure(text: String(cString: strerror(errno))) }
            if read <= lead { return count }
            let bytes = buffer.bytes
            for range in IDMatcher.ranges(of: matcher.id, in: bytes)
            where (lead..<lead + piece).contains(range.lowerBound) {
                let isLongerID = longerIDSurroundings.contains {
                    bytes[..<range.lowerBound].suffix($0.before.count).elementsEqual($0.before)
                        && bytes[range.upperBound...].starts(with: $0.after)
                }
                if !isLongerID { count += 1 }
            }
            start += piece
        }
    }
}
