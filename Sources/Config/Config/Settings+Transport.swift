// What differs between a shop on Kafka and one on the embedded log, apart from the clients and the care of the log's own
// files. Callers ask for the difference that concerns them.
import Settings
import Worker

extension Settings {
    private var hasEmbeddedLog: Bool { data != nil }

    package var terms: TransportTerms { hasEmbeddedLog ? .embeddedLog : .kafka }

    /// Whether the inputs are rfmd's own topics too. rfmd then creates, keys, moves and erases them, and needs no ACL.
    package var ownsAllTopics: Bool { hasEmbeddedLog }

    /// Whether the shop is expected to start empty, to import its history, and to add live sources later. Otherwise its
    /// inputs exist before rfmd, and hold the history.
    package var beginsWithImport: Bool { hasEmbeddedLog }

    /// Whether the path of a secret starts at the configuration file, so that the shop can be moved as a whole. Its
    /// backups then hold the configuration.
    package var hasMovableFolder: Bool { hasEmbeddedLog }

    /// Whether the topics can be out of reach while rfmd runs. Webhooks then need a spool, and a write that failed may
    /// still have been stored.
    package var hasRemoteTopics: Bool { !hasEmbeddedLog }

    /// Whether the services keep freed memory for librdkafka's buffers, instead of returning it to the system.
    package var keepsFreedMemory: Bool { !hasEmbeddedLog }
}
