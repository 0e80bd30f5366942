// The interface through which rfmd describes, creates and deletes topics. Settings have the names that Kafka gives them.

package struct TopicSpecification: Sendable {
    package var name: String
    package var partitions: Int32
    /// The replication factor, or nil for the broker default.
    package var replicas: Int32?
    package var configuration: [(String, String)]

    package init(name: String, partitions: Int32, configuration: [(String, String)]) {
        self.name = name
        self.partitions = partitions
        self.configuration = configuration
    }
}

package enum GroupDeletion {
    /// The group was deleted, or did not exist.
    case done
    /// The group still has a member, possibly a stopped one whose session has not timed out yet.
    case isInUse
}

/// Any thread may use an admin client.
package protocol TopicAdmin: AnyObject, Sendable {
    func clusterID() throws(TransportFailure) -> String
    /// Returns the partition count of every topic.
    func topics() throws(TransportFailure) -> [String: Int32]
    /// Returns, for each topic that brokers keep, the lowest replica count among its partitions.
    func minReplicaCounts() throws(TransportFailure) -> [String: Int32]
    func configuration(of topic: String) throws(TransportFailure) -> [String: String]
    /// Returns the configuration of an arbitrary broker, or nil if the request fails, for example for lack of an ACL.
    func brokerConfiguration() -> [String: String]?
    /// Returns the number of brokers that are running, or nil if none responds. The embedded log has no brokers.
    func brokerCount() -> Int?

    /// Creates the topics that the brokers' policy allows. Returns the brokers' reason for each topic that they reject.
    /// A topic that already exists stays as it is, because another process may have created it first.
    func tryCreate(_ topics: [TopicSpecification], validateOnly: Bool) throws(TransportFailure) -> [String: String]
    func grow(_ topic: String, to partitions: Int32) throws(TransportFailure)
    /// Deletes topics. A topic that does not exist is not an error. A deleted topic may briefly stay in the metadata.
    func delete(_ topics: [String]) throws(TransportFailure)
    /// Deletes a consumer group and its committed offsets.
    func delete(group: String) throws(TransportFailure) -> GroupDeletion
    /// Deletes the records below the given offset in each partition.
    func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws(TransportFailure)

    /// Serves the log and error callbacks on the calling thread.
    func poll()
    func close()
}

extension TopicAdmin {
    /// Creates the topics that do not exist yet.
    package func create(_ topics: [TopicSpecification]) throws(TransportFailure) {
        if let (name, reason) = try tryCreate(topics).first { throw .fatal("create topic \(name): \(reason)") }
    }

    package func tryCreate(_ topics: [TopicSpecification]) throws(TransportFailure) -> [String: String] {
        try tryCreate(topics, validateOnly: false)
    }
}
