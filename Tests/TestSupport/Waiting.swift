// Waits for a condition. On timeout, fails with a message that describes the condition.
import Foundation

/// An error thrown when something that a test relies on did not happen.
package struct UnmetExpectation: Error, CustomStringConvertible {
    package var description: String

    package init(_ what: String) { description = what }
}

/// Polls until `condition` is true. On timeout, `context` is appended to the error message. The timeout starts again
/// whenever `progress` reaches a new maximum, so that long work fails if it stalls, but not if it is slow.
package func wait(
    for what: String, seconds: Double = 60, progress: @autoclosure () -> Int = 0,
    context: @autoclosure () -> String = "", until condition: () throws -> Bool
) throws {
    let startedAt = Date()
    var furthest = (progress: progress(), at: startedAt)
    while true {
        let polledAt = Date()
        if try condition() { return }
        let now = Date()
        if progress() > furthest.progress { furthest = (progress(), now) }
        if now > furthest.at + seconds { throw UnmetExpectation("waited \(Int(seconds)) s for \(what)\n\(context())") }
        // A costly condition, such as one that starts a process, must leave the processor to the work that it awaits.
        let pause = min(3 * now.timeIntervalSince(polledAt), now.timeIntervalSince(startedAt) / 4, 1)
        Thread.sleep(forTimeInterval: max(0.015, pause))
    }
}
