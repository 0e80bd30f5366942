// Has the daemon record a customer's opt-out, or erase a person. `rfmd erase` and the cockpit both call this.
import Intake
import Model
import Offline
import Worker

extension LiveTopics {
    /// Withdraws the consents that an unsubscribe withdraws.
    package func optOut(_ id: String) throws(TextFailure) {
        try request("feedback", about: id, members: "\"feedback\":\"unsubscribed\"")
    }

    /// Returns the time of the erasure.
    package func erase(_ id: String) throws(TextFailure) -> Int64 {
        try request("erase", about: id, members: "\"person\":true")
        guard let erasure = try erased()[Array(id.utf8)], erasure.returnedAt == nil else {
            throw TextFailure(
                text:
                    "the daemon read the request, but '\(outputs.erased)' does not list the id as erased. "
                    + "Check that the daemon is running with this configuration"
            )
        }
        return erasure.erasedAt
    }
}
