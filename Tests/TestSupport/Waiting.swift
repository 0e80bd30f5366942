// Waits for a condition. On timeout, fails with a message that describes the condition.
import Foundation

/// An error thrown when something that a test relies on did not happen.
package struct UnmetExpectation: Error, CustomStringConvertible {
    package var description: String

    package init(_ what: String) { description = what }
}

/// Polls until `condition` is true. On timeout, `context` is appended to the error message.
package func wait(
    for what: String, seconds: Double = 60, context: @autoclosure () -> String = "", until condition: () throws -> Bool
) throws {
    let deadline = Date().addingTimeInterval(seconds)
    while !(try condition()) {
        if Date() > deadline { throw UnmetExpectation("waited \(Int(seconds)) s for \(what)\n\(context())") }
        usleep(15_000)
    }
}
