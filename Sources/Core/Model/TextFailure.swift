// The error for failures that callers only report, and never need to tell apart.

package struct TextFailure: Error, Equatable {
    package var text: String

    package init(text: String) { self.text = text }
}
