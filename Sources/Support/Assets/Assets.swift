// Provides access to the embedded files: the dashboard's web page, the OpenAPI description of the query API, the
// presets, and the built-in mappings for known shop systems ("ready formats").
import CAssets

package enum Assets {
    /// Returns the contents of a file such as `Page/main.js`, or nil if no such file is embedded.
    package static func file(_ name: String) -> [UInt8]? {
        table.first { String(cString: $0.name) == name }.map { Array(String(cString: $0.text).utf8) }
    }

    /// Returns the names of the files in a folder such as `Formats`, without the folder prefix.
    package static func names(in folder: String) -> [String] {
        let prefix = folder + "/"
        return table.map { String(cString: $0.name) }.filter { $0.hasPrefix(prefix) }
            .map { String($0.dropFirst(prefix.count)) }
    }

    private static var table: UnsafeBufferPointer<rfmd_asset> {
        var count: Int32 = 0
        let first = rfmd_assets(&count)
        return UnsafeBufferPointer(start: first, count: Int(count))
    }
}
