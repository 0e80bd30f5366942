// The note in `rfm.versions` that a destination has had a sender. It outlives that sender's disk, so a new queue can
// tell whether it begins a destination, or follows another queue and lacks what that one had not sent.
import Codec
import SQLite
import Worker

package struct SenderMarker: Sendable {
    private let client: any Brokers
    private let topic: String
    private let key: VersionsRecord.Key

    package init(of destination: String, in topic: String, _ client: any Brokers) {
        (self.client, self.topic, key) = (client, topic, .senderMarker(destination: destination))
    }

    /// A sender needs no permission for the topic, and finds no marker without one.
    func exists() throws(TransportFailure) -> Bool {
        var isFound = false
        do throws(TransportFailure) {
            guard try client.topics()[topic] != nil else { return false }
            let reader = try client.reader("marker", endsAtLastStableOffset: true)
            defer { reader.close() }
            _ = try reader.readVersions(topic, group: client.group) { isFound = isFound || $0.key == key }
        } catch {
            guard case .denied = error else { throw error }
        }
        return isFound
    }

    /// Returns whether the marker was stored.
    func write() -> Bool {
        // A producer could create the topic with the wrong settings.
        guard (try? client.topics()[topic]) != nil else { return false }
        return (try? client.write([VersionsRecord(key, text: "1").encoded(group: client.group)], to: topic)) != nil
    }
}

extension DeliveryQueue {
    /// With `start: earliest`, a receiver that drops repeats gets everything again, so it has no gap. For any other, the
    /// earlier events are then in doubt.
    func noteEarlierSender(of destination: Destination, now: Int64) throws(DatabaseFailure) {
        let deduplicates = destination.kind.traits.deduplicatesEvents
        if destination.startsAtEarliest { try noteRestore(deduplicates: deduplicates, now: now) }
        if !destination.startsAtEarliest || !deduplicates { try set(.gapAt, to: now) }
    }
}
