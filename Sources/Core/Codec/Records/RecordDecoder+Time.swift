// Reads a record's timestamps, and rejects those that are out of range or are placeholders for a missing date.
import Model

extension RecordDecoder {
    /// Reads a timestamp in ms, or returns nil if the field is absent.
    @inline(__always)
    func time(_ field: Field) throws(Rejection) -> Int64? {
        guard let (text, isNumber) = try scalar(field) else { return nil }
        let timestamp: Int64?
        // The CloudEvents `time` attribute is always RFC 3339.
        let isAttribute = isBinary && text.baseAddress == attributes[field.rawValue]?.baseAddress
        let isText = mapping.timeUnit == .rfc3339 || mapping.timeUnit == .utc || isAttribute
        if isText {
            timestamp = isNumber ? nil : CivilTime.parse(text, assumingUTC: mapping.timeUnit == .utc)
        } else {
            timestamp = mapping.timeUnit.timestamp(text)
        }
        guard let timestamp else { throw invalidField(field) }
        // A time in January 1970 means that the unit is wrong: seconds were read as milliseconds, or milliseconds as
        // microseconds.
        if !isText && timestamp >= 0 && timestamp < 31 * CivilTime.millisecondsPerDay {
            throw Rejection(
                .wrongField, field: field.name,
                expected:
                    "a time in '\(mapping.timeUnit.rawValue)', but this would be in January 1970: check the time unit")
        }
        guard timestamp >= Limits.earliestTime, timestamp < Limits.latestTime else {
            throw Rejection(.timeOutOfRange, field: field.name)
        }
        if RecordDecoder.isPlaceholderDate(timestamp) {
            if field == .updatedAt { return nil }
            throw Rejection(
                .missingField, field: field.name,
                expected: "a time, but found a placeholder for a missing date (1970-01-01 or 1900-01-01)")
        }
        return timestamp
    }

    /// Returns true for 1970-01-01 and 1900-01-01 in any time zone. Many systems use these as placeholders for a
    /// missing date.
    @inline(__always)
    private static func isPlaceholderDate(_ timestamp: Int64) -> Bool {
        let day = CivilTime.millisecondsPerDay
        return timestamp.magnitude <= UInt64(day) || timestamp <= Limits.earliestTime + day
    }
}
