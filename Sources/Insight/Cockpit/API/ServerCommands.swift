// The commands that the page suggests under `rfmd serve`. Without them, it names the units of the separate services.
import Reporting

package struct ServerCommands: Sendable {
    /// What comes before and after the words of an rfmd command, quoted for a shell.
    package var program: String
    package var options: String
    /// Whole command lines.
    package var status: String
    package var log: String
    package var reload: String
    /// An input that takes rfmd's own events, quoted for a shell.
    package var input: String?

    package init(program: String, options: String, status: String, log: String, reload: String, input: String?) {
        (self.program, self.options, self.input) = (program, options, input)
        (self.status, self.log, self.reload) = (status, log, reload)
    }

    func write(to json: JSONWriter) {
        json.object("commands") {
            json.string("program", program)
            json.string("options", options)
            json.string("status", status)
            json.string("log", log)
            json.string("reload", reload)
            json.string("input", input)
        }
    }
}
