// Writes a query's row as a flat JSON record for the format `sql`. The intake judges the values, so that a bad row
// becomes a dead letter and stops no poll.
import Codec
import Intake
import Model
import SQLClient

struct RowEncoder {
    private enum Field: String {
        case id = "order_id"
        case placedAt = "occurred_at"
        case modifiedAt = "updated_at"
        case returned
    }

    private struct Column {
        /// The name in JSON, with its colon.
        let key: [UInt8]
        let kind: SQLColumn.Kind
        let field: Field?
    }

    let columnNames: [String]
    private let columns: [Column]
    private let zone: ZoneTable
    private let buffer = ByteBuffer()
    private let document = Document()

    init(_ columns: [SQLColumn], zone: ZoneTable) throws(PullFailure) {
        let columns = columns.map { SQLColumn(name: $0.name.lowercased(), kind: $0.kind) }
        try ColumnCheck.check(columns)
        (columnNames, self.zone) = (columns.map(\.name), zone)
        self.columns = columns.map { column in
            let key = column.name.quotedJSON + ":"
            return Column(key: Array(key.utf8), kind: column.kind, field: Field(rawValue: column.name))
        }
    }

    func order(from reader: any SQLReader) -> PulledOrder {
        var order = PulledOrder(id: "", placedAt: nil, modifiedAt: nil, value: [])
        buffer.removeAll()
        buffer.append(UInt8(ascii: "{"))
        for (index, column) in columns.enumerated() {
            switch (column.field, reader.value(at: index)) {
            // The SUM of no refunds is NULL. Leaving it out would keep a refund that has been deleted.
            case (.returned, nil): member(column).appendJSON("0")
            case (_, nil): break
            case (.placedAt, let value?): order.placedAt = appendTime(value, in: column)
            case (.modifiedAt, let value?): order.modifiedAt = appendTime(value, in: column)
            case (let field, let value?):
                if field == .id { order.id = String(decoding: value, as: UTF8.self) }
                append(value, in: column)
            }
        }
        buffer.append(UInt8(ascii: "}"))
        order.value = buffer.array
        // A row without an id is thus one dead letter, and not one at each poll.
        if order.id.allSatisfy(\.isWhitespace) { order.id = "\(PulledOrder.unnamedPrefix)\(Digest(of: order.value))" }
        return order
    }

    /// Appends the column's key, and returns the buffer for its value.
    private func member(_ column: Column) -> ByteBuffer {
        if buffer.count > 1 { buffer.append(UInt8(ascii: ",")) }
        buffer.append(contentsOf: column.key)
        return buffer
    }

    private func append(_ value: UnsafeRawBufferPointer, in column: Column) {
        if column.kind == .flag {
            member(column).append(text: value.first == UInt8(ascii: "t") ? "true" : "false")
        } else if value.first == UInt8(ascii: "["), document.read(value) != nil {
            // The type cannot decide this, because MariaDB's JSON_ARRAYAGG returns ordinary text.
            member(column).append(contentsOf: value)
        } else {
            member(column).appendJSON(value)
        }
    }

    /// Returns the time, if it is one. The zone is applied here, so that correcting it changes the record, which the
    /// poller then writes again.
    private func appendTime(_ value: UnsafeRawBufferPointer, in column: Column) -> Int64? {
        guard let (time, hasClockTime) = time(of: value, kind: column.kind), time < Limits.latestTime else {
            member(column).appendJSON(value)
            return nil
        }
        // Databases use such times for "never".
        if time < CivilTime.millisecondsPerDay { return nil }
        if hasClockTime { member(column).appendTimestamp(time) } else { member(column).appendJSON(value) }
        return time
    }

    private func time(of value: UnsafeRawBufferPointer, kind: SQLColumn.Kind) -> (Int64, hasClockTime: Bool)? {
        // Placeholders may not parse, such as MySQL's zero date, or PostgreSQL's `0001-01-01 00:53:28+00:53:28`.
        let startsWithYear = value.firstIndex(of: UInt8(ascii: "-")) == 4
        if startsWithYear && value.lexicographicallyPrecedes("1970".utf8) || value.elementsEqual("-infinity".utf8) {
            return (0, false)
        }
        return switch TimeText(value) ?? TimeText(dotted: value) {
        case .timestamp(let time): (time, true)
        case .local(let time): (kind == .utcTime ? time : zone.timestamp(ofLocal: time), true)
        case .date(let day): (zone.timestamp(ofLocal: day), false)
        case nil: TimeScale.inferred(fromDigitsOf: value)?.timestamp(value).map { ($0, false) }
        }
    }
}
