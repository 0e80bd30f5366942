// Helpers for reading the JSON that the cockpit (rfmd's web UI and query server) returns.
import Intake
import TextIO

extension Document {
    /// Parses `json` and calls `body` with the root node. Returns nil if the input is not valid JSON.
    package static func reading<Result>(_ json: [UInt8], _ body: (Node) -> Result) -> Result? {
        if json.isEmpty { return nil }
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        return json.withUnsafeBytes { document.read($0).map(body) }
    }
}

extension Node {
    /// The value of a string or number member, escaped so that it is safe to print to a terminal.
    package subscript(name: StaticString) -> String? {
        guard isObject, let member = member(name), member.isString || member.isNumber else { return nil }
        return ShellText.escaped(member.asText)
    }

    /// Returns the children of the named member, which may be an array or an object.
    package func elements(_ name: StaticString) -> [Node] {
        member(name).flatMap { $0.isContainer ? Array($0.children) : nil } ?? []
    }
}
