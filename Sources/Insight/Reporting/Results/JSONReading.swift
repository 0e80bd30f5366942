// Helpers for reading the JSON with which one of rfmd's services responds to another.
import Intake

extension Node {
    package var measurement: Double? { isNumber ? Double(asText) : nil }

    /// Returns the children of the named member, which may be an array or an object.
    package func elements(_ name: StaticString) -> [Node] {
        member(name).flatMap { $0.isContainer ? Array($0.children) : nil } ?? []
    }
}
