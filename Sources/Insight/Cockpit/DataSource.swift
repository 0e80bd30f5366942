// Describes where the cockpit, rfmd's dashboard, gets its customers from: a live daemon, the demo, or files.
import Reporting

/// Describes how the columns of exported tables were read.
package protocol FileReading: Sendable {
    func write(to json: JSONWriter)
}

package enum DataSource: Sendable {
    case daemon
    case demo
    /// The data in the files is shown as of `until`, a time in ms. `report` is a text description of the files.
    case files(names: [String], until: Int64, report: String, reading: (any FileReading)? = nil)

    func write(to json: JSONWriter) {
        json.object("source") {
            switch self {
            case .daemon: json.string("kind", "daemon")
            case .demo: json.string("kind", "demo")
            case .files(let names, let until, let report, let reading):
                json.string("kind", "files")
                json.strings("files", names)
                json.timestamp("until", until)
                json.string("report", report)
                if let reading { json.object("reading") { reading.write(to: json) } }
            }
        }
    }
}
