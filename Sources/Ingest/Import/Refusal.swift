// Why nothing is taken over, for people: what is wrong, where, and the way out.

package struct Refusal: Error, Equatable {
    package var message: String

    package init(_ message: String) { self.message = message }
}

extension String {
    /// For advice that is copied to a shell: whatever a file calls its columns stays text there.
    var shellQuoted: String { "'\(replacing("'", with: "'\\''"))'" }
}
