// Describes the source of the customers that the cockpit (rfmd's dashboard) shows: a live daemon, the demo, or files.
import Model

package enum DataSource: Sendable {
    case daemon
    case demo
    /// `until` is the time in ms as of which the files are shown, and `report` is the text that describes them.
    case files(names: [String], until: Int64, report: String)

    func write(to json: JSONWriter) {
        json.object("source") {
            switch self {
            case .daemon: json.string("kind", "daemon")
            case .demo: json.string("kind", "demo")
            case .files(let names, let until, let report):
                json.string("kind", "files")
                json.array("files") { for name in names { json.string(nil, name) } }
                json.timestamp("until", until)
                json.string("report", report)
            }
        }
    }
}
