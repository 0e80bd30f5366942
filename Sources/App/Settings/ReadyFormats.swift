// The ready formats: mapping files for known shops and systems, which are embedded in the executable.
import Assets

package enum ReadyFormats {
    /// Other names of a format. RudderStack sends Segment's events.
    private static let aliases = ["rudderstack": "segment"]
    private static let suffix = ".yaml"

    /// The names of all formats, in alphabetical order.
    package static var names: [String] {
        (Assets.names(in: "Formats").map { String($0.dropLast(suffix.count)) } + aliases.keys).sorted()
    }

    /// Returns the mapping file of a format, or nil if the name is unknown.
    package static func file(_ name: String) -> [UInt8]? { Assets.file("Formats/\(aliases[name] ?? name)\(suffix)") }

    /// Returns the first line of a format's file, which states what the format reads.
    package static func summary(_ name: String) -> String {
        let line = (file(name) ?? []).prefix { $0 != 0x0A }
        return String(decoding: line.drop { $0 == 0x23 || $0 == 0x20 }, as: UTF8.self)
    }
}
