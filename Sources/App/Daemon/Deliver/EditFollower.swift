// Reads the cockpit's edits for the sender, whenever a destination asks. Polling would lose a new playbook's first
// actions, which can arrive before the next poll.
import Codec
import Config
import Delivery
import Feed
import KafkaTransport
import Settings
import Synchronization
import Worker

final class EditFollower: Sendable {
    private let state: Mutex<(configuration: LiveConfiguration, published: PublishedFits)>
    private let reader: Mutex<ReconnectingReader>
    private let topic: String

    init(_ file: Configuration, _ client: ClientOptions) {
        topic = file.outputs.versions
        state = Mutex((LiveConfiguration(file), PublishedFits(group: client.group)))
        // No daemon has seen an edit beyond the last stable offset, so an open transaction need not be waited for.
        reader = Mutex(
            ReconnectingReader { () throws(TransportFailure) in
                try client.reader("edits", endsAtLastStableOffset: true)
            })
    }

    func reload(_ file: Configuration) { state.withLock { $0.configuration = LiveConfiguration(file) } }

    /// Returns the destination under the edits that have been read.
    func edited(_ destination: Destination) -> Destination {
        let (configuration, published) = state.withLock { $0 }
        return configuration.edited(by: published).configuration.applyingRules(to: destination)
    }

    /// Asks the brokers whether an edit has changed the destination.
    func isOutdated(_ destination: Destination) throws -> Bool {
        try reader.withLock { reader in
            let (known, before) = state.withLock { $0 }
            var published = before
            try reader.use { reader throws(TransportFailure) in try published.read(topic, reader) }
            if let file = newerFile(than: known, published, after: before.edits.head) { reload(file) }
            state.withLock { $0.published = published }
        }
        return edited(destination) != destination
    }

    /// Reads the file again if a new revision does not suit the loaded one. Perhaps only the daemon was reloaded, after
    /// an edited playbook had moved into the file. Its actions would then lose their destination.
    private func newerFile(than known: LiveConfiguration, _ published: PublishedFits, after head: Int) -> Configuration?
    {
        if published.edits.head == head { return nil }
        let edits = published.edits.revisions.filter { $0.number > head }.latestEdits
        let suits = edits.allSatisfy { $0.base == known.file.base(of: $0.object) }
        if suits && known.edited(by: published).problems.isEmpty { return nil }
        let file = try? Configuration.load(known.file.settings.file, isForKafka: false)
        return file?.settings.cockpit.allowsEditing == true ? file : nil
    }
}
