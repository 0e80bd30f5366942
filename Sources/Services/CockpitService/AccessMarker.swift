// Notes in `rfm.versions` that somebody has lost access to the cockpit. The note outlives the cockpit's folder, so a
// restore does not take the loss of that folder for a move, which would give the access back.
import Codec
import Telemetry
import Worker

struct AccessMarker: Sendable {
    let client: any Brokers
    let topic: String
    let logger: Logger

    /// Call this once the access has ended, because a revocation must not depend on the brokers.
    func write() {
        do throws(TransportFailure) {
            // A producer could create the topic with the wrong settings.
            guard try client.topics()[topic] != nil else { return }
            try client.write([VersionsRecord(.accessMarker, text: "1").encoded(group: client.group)], to: topic)
        } catch {
            logger.warning(
                .revocationUnrecorded, "a revocation is stored only in the cockpit's folder", [("reason", error.text)])
        }
    }
}
