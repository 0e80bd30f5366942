// The words in which rfmd speaks of the place of its topics. Messages take them from here, so that the owner of an
// embedded log is never sent to look after brokers.
package struct TransportTerms: Sendable {
    /// What holds the topics, and the key that says where it is.
    package let store: String
    package let addressKey: String
    /// What a start does before it can read a topic. The address follows.
    package let connecting: String
    /// The names of the readiness checks, which are a public interface.
    package let daemonCheck: String
    package let receiverCheck: String
    package let harmOfFullDisk: String
    /// The service that usually runs the cockpit.
    package let cockpitService: String
    /// Whether users are told of brokers, groups, partitions, shards and ACLs.
    package let describesCluster: Bool

    package static let kafka = TransportTerms(
        store: "cluster", addressKey: "kafka.bootstrap", connecting: "waiting for the brokers at",
        daemonCheck: "brokers", receiverCheck: "kafka", harmOfFullDisk: "snapshots fail",
        cockpitService: "cockpit", describesCluster: true)

    package static let embeddedLog = TransportTerms(
        store: "log", addressKey: "'data'", connecting: "opening",
        daemonCheck: "log", receiverCheck: "log", harmOfFullDisk: "webhooks are refused",
        cockpitService: "serve", describesCluster: false)

    /// Returns a part of a message or a table that only makes sense on a cluster, or nothing.
    package func clusterDetail<Part: RangeReplaceableCollection>(_ part: Part) -> Part {
        describesCluster ? part : Part()
    }
}
