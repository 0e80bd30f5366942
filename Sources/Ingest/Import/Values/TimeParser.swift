// Converts the times in rows to timestamps, taking the time zone from the value, from its column or from the user.
import Guesser
import Model
import Tables

/// A parsed time, and the latest moment that it could mean. For a date without a time, `timestamp` is noon and `latest`
/// is the end of the day, but neither is later than now. In a column whose header says UTC, both are midnight instead.
struct ParsedTime {
    var timestamp: Int64
    var latest: Int64
    /// The UTC offset in which the time was written, in ms.
    var utcOffset: Int64
}

/// Parses the times of one table. It is not thread-safe.
final class TimeParser {
    private let table: Table
    private let dateOrder: DateOrder?
    private let zones: (String) -> ZoneTable?
    /// The default zone for times without one, or nil if there is no default.
    private let zone: ZoneTable?
    private let now: Int64
    private let refusals: Refusals
    private var zoneCache: [String: ZoneTable?] = [:]
    /// Whether each column's header marks its times as UTC.
    private let isUTC: [Bool]

    init(
        _ table: Table, _ dateOrder: DateOrder?, zone: ZoneTable?, _ environment: ImportEnvironment,
        _ refusals: Refusals
    ) {
        (self.table, self.dateOrder, self.zone, self.refusals) = (table, dateOrder, zone, refusals)
        (now, zones) = (environment.now, environment.zones)
        isUTC = table.columns.map { column in
            column.normalised.split(separator: " ").contains { $0 == "utc" || $0 == "gmt" }
        }
    }

    /// Parses a cell, and returns nil if it is not a time. Pass `columns` if the time of day and the zone may be in
    /// separate columns.
    func parse(_ row: Row, _ column: Int, _ columns: Columns?) -> ParsedTime? {
        parse(row[column], row, column, columns)
    }

    func parse(_ text: String, _ row: Row, _ column: Int) -> ParsedTime? {
        Array(text.utf8).withUnsafeBytes { parse($0, row, column, nil) }
    }

    private func parse(
        _ bytes: UnsafeRawBufferPointer, _ row: Row, _ column: Int, _ columns: Columns?
    ) -> ParsedTime? {
        if bytes.isEmpty { return nil }
        guard let time = CellTime(bytes) ?? CellTime(number: bytes, serialDateOffset: row.serialDateOffset),
            let day = time.day(dateOrder)
        else {
            return nil
        }
        var timeOfDay = time.timeOfDay
        if timeOfDay == nil, let timeColumn = columns?.timeOfDay { timeOfDay = CellTime.timeOfDay(row[timeColumn]) }
        let local = day * CivilTime.millisecondsPerDay
        // Systems write 1970-01-01 or 1900-01-01 for a missing date.
        if local == 0 || day == -25_567 { return nil }
        if let utcOffset = time.offset ?? (isUTC[column] ? 0 : nil) {
            return exactTime(local + (timeOfDay ?? 0), utcOffset)
        }
        guard let zone = columns?.zone.flatMap({ rowZone(row, $0) }) ?? zone else {
            if timeOfDay != nil {
                refusals.add(
                    Refusal(
                        "\(table.name): the times in '\(table.columns[column].text)', such as '\(String(decoding: bytes, as: UTF8.self))' in row \(row.number), have no "
                            + "time zone: specify one with --zone, such as --zone Europe/Berlin",
                        asking: [.zone]), about: .zone)
            }
            return dateOnly(of: local, .utc)
        }
        if let timeOfDay {
            return exactTime(local + timeOfDay, local + timeOfDay - zone.timestamp(ofLocal: local + timeOfDay))
        }
        return dateOnly(of: local, zone)
    }

    /// Converts a date without a time to noon, which falls on the same date in nearly every time zone.
    private func dateOnly(of day: Int64, _ zone: ZoneTable) -> ParsedTime {
        let noon = day + CivilTime.millisecondsPerDay / 2
        let noonTimestamp = zone.timestamp(ofLocal: noon)
        // Allow one extra day, because it may already be tomorrow in another time zone.
        if zone.timestamp(ofLocal: day) > now + CivilTime.millisecondsPerDay { return future(noonTimestamp) }
        let latest = min(now, zone.timestamp(ofLocal: day + CivilTime.millisecondsPerDay) - 1)
        return ParsedTime(timestamp: min(latest, noonTimestamp), latest: latest, utcOffset: noon - noonTimestamp)
    }

    /// Returns the result for a timestamp in the future. Such a time is probably a typo, so `latest` is set to `.min`
    /// to keep the time from affecting the estimated export time.
    private func future(_ timestamp: Int64) -> ParsedTime {
        ParsedTime(timestamp: timestamp, latest: .min, utcOffset: 0)
    }

    private func exactTime(_ local: Int64, _ utcOffset: Int64) -> ParsedTime {
        if local - utcOffset > now + CivilTime.millisecondsPerDay { return future(local - utcOffset) }
        return ParsedTime(timestamp: local - utcOffset, latest: min(local - utcOffset, now), utcOffset: utcOffset)
    }

    private func rowZone(_ row: Row, _ column: Int) -> ZoneTable? {
        let text = row.text(column)
        if text.isEmpty { return nil }
        if let zone = zoneCache[text] { return zone }
        let zone = zones(ZoneNames.canonical(text))
        if zone == nil && self.zone == nil {
            refusals.add(
                Refusal(
                    "\(table.name): '\(text)' in '\(table.columns[column].text)', row \(row.number), is not a known time zone: specify "
                        + "the zone with --zone, such as --zone Europe/Berlin",
                    asking: [.zone]), about: .zone)
        }
        zoneCache[text] = zone
        return zone
    }
}
