// A parser for CSV and similar formats. It tolerates malformed input when only one interpretation makes sense.
import Model

/// The separator and quoting rules of a delimited file.
package struct Dialect: Equatable {
    package var separator: UInt8
    /// Whether a cell may be enclosed in quotes, which lets it contain separators and line breaks.
    package var allowsQuotes = true

    package init(separator: UInt8, allowsQuotes: Bool = true) {
        self.separator = separator
        self.allowsQuotes = allowsQuotes
    }

    package var name: String {
        switch separator {
        case 0x09: "tabs"
        case 0x3B: "semicolons"
        case 0x7C: "bars"
        default: "commas"
        }
    }
}

package final class DelimitedRows: RowSource {
    private let text: TextStream
    private let dialect: Dialect
    /// The file name to use in messages.
    private let name: String
    private let row = Row()
    private var chunk = UnsafeRawBufferPointer(start: nil, count: 0)
    private var cursor = 0
    private var line = 1
    private var isAtEnd = false
    /// The number of cells in the previous row.
    private var width = 0
    /// A lookup table of the bytes that end an unquoted cell.
    private let isTerminator: [Bool]

    package init(_ text: TextStream, _ dialect: Dialect, name: String = "") {
        (self.text, self.dialect, self.name) = (text, dialect, name)
        isTerminator = (0..<256).map { $0 == 0x0A || $0 == 0x0D || $0 == Int(dialect.separator) }
        row.isCommaSeparated = dialect.separator == 0x2C
    }

    package func rewind() throws(Refusal) {
        text.rewind()
        chunk = UnsafeRawBufferPointer(start: nil, count: 0)
        (cursor, line, isAtEnd) = (0, 1, false)
    }

    package func next() throws(Refusal) -> Row? {
        guard try peek() != nil else { return nil }
        width = line > 1 ? row.count : 0
        row.begin(line)
        while true {
            if dialect.allowsQuotes, try peek() == 0x22 { try readQuoted() }
            try readUnquoted()
            row.endCell()
            if row.count > Limits.importColumns {
                throw Refusal(
                    FileProblem(.format, name, row: row.number),
                    "\(name): line \(row.number) has more than \(Limits.importColumns) cells: this is not a table")
            }
            guard let terminator = try peek() else { return row }
            cursor += 1
            if terminator == dialect.separator { continue }
            if terminator == 0x0D, try peek() == 0x0A { cursor += 1 }
            line += 1
            return row
        }
    }

    /// Returns the next byte without consuming it, or nil at the end of the file.
    @inline(__always)
    private func peek() throws(Refusal) -> UInt8? {
        if cursor < chunk.count { return chunk[cursor] }
        return try refill() ? chunk[0] : nil
    }

    private func refill() throws(Refusal) -> Bool {
        if isAtEnd { return false }
        guard let next = try text.next() else {
            (isAtEnd, chunk, cursor) = (true, UnsafeRawBufferPointer(start: nil, count: 0), 0)
            return false
        }
        (chunk, cursor) = (next, 0)
        return true
    }

    private func readUnquoted() throws(Refusal) {
        while try peek() != nil {
            let rest = chunk[cursor...]
            let end = rest.firstIndex { isTerminator[Int($0)] } ?? rest.endIndex
            row.append(UnsafeRawBufferPointer(rebasing: rest[..<end]))
            cursor = end
            if end < rest.endIndex { return }
            if row.pendingByteCount > Limits.importCellBytes {
                throw Refusal(
                    FileProblem(.format, name, row: row.number),
                    "\(name): line \(row.number): a cell is longer than \(Limits.importCellBytes) bytes: this is not a table"
                )
            }
        }
    }

    /// Reads a quoted cell, in which a literal quote is doubled. A lone quote is also kept as text unless a separator
    /// or a line break follows it. An example is `"say "hi" to her"`.
    private func readQuoted() throws(Refusal) {
        let startLine = line
        var (separators, hasLoneQuote) = (0, false)
        cursor += 1
        while let first = try peek() {
            if first != 0x22 {
                let start = cursor
                while cursor < chunk.count, chunk[cursor] != 0x22 {
                    if chunk[cursor] == 0x0A { line += 1 }
                    if chunk[cursor] == dialect.separator { separators += 1 }
                    cursor += 1
                }
                row.append(UnsafeRawBufferPointer(rebasing: chunk[start..<cursor]))
                if row.pendingByteCount > Limits.importCellBytes {
                    throw unclosedQuote(in: startLine, "within \(Limits.importCellBytes) bytes")
                }
                continue
            }
            cursor += 1
            let nextByte = try peek() ?? 0x0A
            if nextByte == 0x22 {
                cursor += 1
                row.append(0x22)
            } else if nextByte == dialect.separator || nextByte == 0x0A || nextByte == 0x0D
                || nextByte == 0x20 && row.pendingByteCount == 0
            {
                // A stray quote, as in `"Best" mug`, may seem to be closed by a later one, as in `Pan 12"`. The cell
                // then has the separators of the rows in between. An address may have as many commas, but no lone quote.
                let hasRows = line > startLine && width > 2 && separators >= (line - startLine) * (width - 1)
                if hasRows && (hasLoneQuote || dialect.separator == 0x09 || enclosesDatedRows) {
                    throw unclosedQuote(in: startLine, "in its row")
                }
                return
            } else {
                hasLoneQuote = true
                row.append(0x22)
            }
        }
        // The file ended inside the quotes. If the cell spans several lines, it has swallowed the rows below it.
        if line > startLine + 1 { throw unclosedQuote(in: startLine, "before the file ends") }
    }

    /// Whether the quoted cell that has just been read is the rest of its row, any whole rows, and the start of another.
    /// An address may have that shape by chance, but it has no date.
    private var enclosesDatedRows: Bool {
        let lines = row.pendingBytes.split { $0 == 0x0A || $0 == 0x0D }.map {
            $0.split(separator: dialect.separator, omittingEmptySubsequences: false)
        }
        guard lines.count > 1, row.count + lines[0].count == width else { return false }
        let between = lines.dropFirst().dropLast()
        return (between.isEmpty ? lines[1].count == row.count + 1 : between.allSatisfy { $0.count == width })
            && lines.joined().contains { CellTime(UnsafeRawBufferPointer(rebasing: $0)) != nil }
    }

    private func unclosedQuote(in line: Int, _ extent: String) -> Refusal {
        Refusal(
            FileProblem(.quotes, name, row: line),
            "\(name): line \(line): a quote (\") is not closed \(extent): close it, or double it if it is part of the text"
        )
    }
}
