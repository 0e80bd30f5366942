// Carries an operation's messages to its caller, which decides where they go. Each text includes its newline.

package struct Reporter: Sendable {
    /// Receives what the operation has done or produced.
    package let result: @Sendable (String) -> Void
    /// Receives warnings, and the reasons for a wait.
    package let notice: @Sendable (String) -> Void
    package let makeProgressLine: @Sendable () -> ProgressLine?

    package static let terminal = Reporter(
        result: { printOut($0) }, notice: { printError($0) }, makeProgressLine: { ProgressLine() })
    /// For a service, which has nobody to show it to.
    package static let silent = Reporter(result: { _ in }, notice: { _ in }, makeProgressLine: { nil })
}
