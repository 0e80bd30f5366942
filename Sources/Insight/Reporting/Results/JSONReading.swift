// Helpers for reading the JSON with which one of rfmd's services responds to another.
import Intake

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
    package var measurement: Double? { isNumber ? Double(asText) : nil }

    /// Returns the children of the named member, which may be an array or an object.
    package func elements(_ name: StaticString) -> [Node] {
        member(name).flatMap { $0.isContainer ? Array($0.children) : nil } ?? []
    }
}
