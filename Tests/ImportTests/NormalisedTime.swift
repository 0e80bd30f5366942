// Parses a time from a table cell and formats it for comparison.
import Model

@testable import Import
@testable import Tables

enum NormalisedTime {
    /// Returns a string such as `2025-09-14 20:12`, in UTC if the input has a zone. Returns nil if the input is not a
    /// time.
    static func text(_ text: String) -> String? {
        var copy = text
        let time = copy.withUTF8 { CellTime(UnsafeRawBufferPointer($0)) }
        guard let time, let day = time.day(nil) else { return nil }
        let formatted = CivilTime.text(day * CivilTime.millisecondsPerDay + (time.timeOfDay ?? 0) - (time.offset ?? 0))
        return time.timeOfDay == nil
            ? String(formatted.prefix(10)) : String(formatted.prefix(16)).replacing("T", with: " ")
    }
}
