// Converts the times in rows to timestamps, using the time zone given by the value, by its column or by the user.
import Intake
import Model

/// A parsed time, and the latest moment that it could mean. For a date without a time, `timestamp` is noon and `latest`
/// is the end of the day.
struct ReadTime {
    var begins: Int64
    var ends: Int64
    /// The UTC offset in which the time was written, in ms.
    var offset: Int64
}

/// Parses the times of one table. It is not thread-safe.
final class TimeReading {
    private let table: Table
    private let order: DateOrder?
    private let zones: (String) -> ZoneTable?
    /// The zone for times that specify none, or nil if there is no default.
    private let zone: ZoneTable?
    private let now: Int64
    private var known: [String: ZoneTable?] = [:]
    /// For each column, whether its name says that its times are in UTC.
    private let isUTC: [Bool]

    init(_ table: Table, _ order: DateOrder?, zone: ZoneTable?, now: Int64, zones: @escaping (String) -> ZoneTable?) {
        (self.table, self.order, self.zone, self.now, self.zones) = (table, order, zone, now, zones)
        isUTC = table.columns.map { column in
            column.plain.split(separator: " ").contains { $0 == "utc" || $0 == "gmt" }
        }
    }

    /// Parses a cell, and returns nil if it is not a time. Pass `columns` if the time of day and the zone may be in
    /// separate columns.
    func instant(_ row: Row, _ column: Int, _ columns: Columns?) throws(Refusal) -> ReadTime? {
        try instant(row[column], row, column, columns)
    }

    func instant(_ text: String, _ row: Row, _ column: Int) throws(Refusal) -> ReadTime? {
        let bytes = Array(text.utf8)
        var result: Result<ReadTime?, Refusal> = .success(nil)
        bytes.withUnsafeBytes { bytes in
            do throws(Refusal) { result = .success(try instant(bytes, row, column, nil)) } catch {
                result = .failure(error)
            }
        }
        return try result.get()
    }

    private func instant(
        _ bytes: UnsafeRawBufferPointer, _ row: Row, _ column: Int, _ columns: Columns?
    ) throws(Refusal) -> ReadTime? {
        if bytes.isEmpty { return nil }
        guard let time = WrittenTime(bytes) ?? WrittenTime(number: bytes), let day = time.day(order) else { return nil }
        var clock = time.clock
        if clock == nil, let own = columns?.clock { clock = WrittenTime.clock(row[own]) }
        let local = day * CivilTime.millisecondsPerDay
        // Systems write 1970-01-01 or 1900-01-01 for a missing date.
        if local == 0 || day == -25_567 { return nil }
        if let offset = time.offset ?? (isUTC[column] ? 0 : nil) { return moment(local + (clock ?? 0), offset) }
        let own = try columns?.zone.flatMap { column throws(Refusal) in try named(row, column) }
        guard let zone = own ?? zone else {
            guard clock == nil else {
                throw Refusal(
                    "\(table.name): the times in '\(table.columns[column].text)', such as '\(String(decoding: bytes, as: UTF8.self))' in row \(row.number), do not say "
                        + "in which time zone they are: add --zone, such as --zone Europe/Berlin")
            }
            return someTime(of: local, .utc)
        }
        if let clock { return moment(local + clock, local + clock - zone.instant(ofLocal: local + clock)) }
        return someTime(of: local, zone)
    }

    /// Converts a date without a time to noon, which falls on the same date in nearly every time zone.
    private func someTime(of day: Int64, _ zone: ZoneTable) -> ReadTime {
        let noon = day + CivilTime.millisecondsPerDay / 2
        // Allow one extra day, because it may already be tomorrow in another time zone.
        if zone.instant(ofLocal: day) > now + CivilTime.millisecondsPerDay {
            return future(zone.instant(ofLocal: noon))
        }
        let ends = min(now, zone.instant(ofLocal: day + CivilTime.millisecondsPerDay) - 1)
        let instant = zone.instant(ofLocal: noon)
        return ReadTime(begins: min(ends, instant), ends: ends, offset: noon - instant)
    }

    /// Returns a time in the future. It is probably a typing error, so it must not affect the export time.
    private func future(_ instant: Int64) -> ReadTime { ReadTime(begins: instant, ends: .min, offset: 0) }

    private func moment(_ local: Int64, _ offset: Int64) -> ReadTime {
        if local - offset > now + CivilTime.millisecondsPerDay { return future(local - offset) }
        return ReadTime(begins: local - offset, ends: min(local - offset, now), offset: offset)
    }

    private func named(_ row: Row, _ column: Int) throws(Refusal) -> ZoneTable? {
        let text = row.text(column)
        if text.isEmpty { return nil }
        if let zone = known[text] { return zone }
        let zone = zones(ZoneNames.known(text))
        if zone == nil && self.zone == nil {
            throw Refusal(
                "\(table.name): '\(text)' in '\(table.columns[column].text)', row \(row.number), is not a known time zone: say which "
                    + "one it is with --zone, such as --zone Europe/Berlin")
        }
        known[text] = zone
        return zone
    }
}
