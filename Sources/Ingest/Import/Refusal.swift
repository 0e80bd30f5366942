// The error that stops an import. Its message tells the user what is wrong, where, and how to fix it.

package struct Refusal: Error, Equatable {
    package var message: String

    package init(_ message: String) { self.message = message }
}

extension String {
    /// The string quoted for a shell. Users copy suggested options, and text from a file must not be interpreted there.
    var shellQuoted: String { "'\(replacing("'", with: "'\\''"))'" }
}
