// The presets: files with ladders and warnings, which are embedded in the executable.
import Assets

package enum PresetFiles {
    /// The preset of a configuration that names none.
    package static let standard = "four-tier"
    private static let suffix = ".yaml"

    /// The names of all presets, in alphabetical order.
    package static var names: [String] {
        Assets.names(in: "Presets").map { String($0.dropLast(suffix.count)) }.sorted()
    }

    /// Returns the file of a preset, or nil if the name is unknown.
    package static func file(_ name: String) -> [UInt8]? { Assets.file("Presets/\(name)\(suffix)") }
}
