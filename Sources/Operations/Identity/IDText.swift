// Formats customer ids for a terminal.
import Model
import TextIO

package enum IDText {
    /// Returns an id as a shell word. Ids come from the shop's records, so terminal control characters are replaced.
    package static func word(_ id: some Collection<UInt8>) -> String {
        let scalars = String(decoding: id, as: UTF8.self).unicodeScalars
        return ShellText.word(String(String.UnicodeScalarView(scalars.map { $0.isTerminalControl ? "\u{FFFD}" : $0 })))
    }

    package static func list(_ ids: [[UInt8]]) -> String { ids.map { word($0) }.joined(separator: ", ") }
}
