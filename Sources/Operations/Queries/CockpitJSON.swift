// Helpers for reading the JSON that the cockpit (rfmd's web UI and query server) returns.
import Intake
import TextIO

extension Node {
    /// The value of a string or number member, escaped so that it is safe to print to a terminal.
    package subscript(name: StaticString) -> String? {
        guard isObject, let member = member(name), member.isString || member.isNumber else { return nil }
        return ShellText.escaped(member.asText)
    }
}
