// Runs promtool, Prometheus' own checker, if `make test` was able to install it.
import Foundation

package enum Promtool {
    /// The path of the executable, or nil if it is not installed.
    package static let path: String? = {
        let downloaded = Repository.root.appending(path: ".build/promtool/promtool").path()
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        return ([downloaded] + folders.map { "\($0)/promtool" }).first {
            FileManager.default.isExecutableFile(atPath: $0)
        }
    }()

    /// Runs promtool and returns its complaints. The result is empty if promtool has no complaints or is not installed.
    package static func run(_ arguments: [String], input: String = "") throws -> String {
        guard let path else { return "" }
        let result = try Command.run(path, arguments, input: Data(input.utf8))
        if arguments.starts(with: ["check", "metrics"]) { return result.errorText + result.outputText }
        return result.status == 0 ? "" : result.errorText + result.outputText
    }
}
