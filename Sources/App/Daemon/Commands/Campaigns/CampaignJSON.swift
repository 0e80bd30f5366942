// Helpers for reading the JSON that the campaign routes of the cockpit (rfmd's web UI and query server) return.
import Intake

extension Document {
    /// Calls `body` with the root of a JSON text. Returns nil if the text is not JSON.
    static func reading<Result>(_ json: [UInt8], _ body: (Node) -> Result) -> Result? {
        if json.isEmpty { return nil }
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        return json.withUnsafeBytes { document.read($0).map(body) }
    }
}

extension Node {
    /// A member that is a string or a number, as text that is safe to print at a terminal.
    subscript(name: StaticString) -> String? {
        guard isObject, let member = member(name), member.isString || member.isNumber else { return nil }
        return DeadLetterText.escaped(String(decoding: member.bytes, as: UTF8.self))
    }

    /// Returns the elements of a member that is an array, or the members of one that is an object.
    func elements(_ name: StaticString) -> [Node] {
        member(name).flatMap { $0.isContainer ? Array($0.children) : nil } ?? []
    }
}
