// Shows how far an import has come, on the terminal or as JSON lines.
import Cockpit
import Options
import Reporting
import TextIO

struct ImportProgress {
    enum Stage: String {
        case reading, matching, comparing, sending
    }

    /// This is nil with `--json`.
    private let line: ProgressLine?

    init(_ invocation: Invocation) { line = invocation.printsImportAsJSON ? nil : ProgressLine() }

    func update(_ stage: Stage, table: String? = nil, rows: Int, of total: Int? = nil) {
        if let line { return line.update(table ?? stage.rawValue, rows) }
        ImportJSON.print("progress") { json in
            json.string("stage", stage.rawValue)
            if let table { json.string("table", table) }
            json.number("rows", Int64(rows))
            if let total { json.number("total", Int64(total)) }
        }
    }

    func end() { line?.end() }
}
