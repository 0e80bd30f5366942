// Holds a URL, a key or contact details so that they cannot be printed by accident.

package struct Secret: Sendable, Equatable, CustomStringConvertible, CustomReflectable {
    private let text: String

    package init(_ text: String) { self.text = text }

    /// Returns the text, which must be used only in a request.
    package func revealed() -> String { text }

    package var description: String { "(secret)" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
