// The admin client: describes, creates and deletes topics, and deletes consumer groups and records.
import CRDKafka
import Worker

/// The class is `Sendable` because librdkafka's functions are thread-safe. Callbacks run only inside `poll`, on the
/// calling thread.
package final class KafkaAdmin: TopicAdmin, @unchecked Sendable {
    private let client: Client
    private static let timeout: Int32 = 10_000

    /// `poll` calls `onNoBroker` when all brokers are down, passing the last error that librdkafka reported before the
    /// outage.
    package init(_ options: ClientOptions, onNoBroker: ((String) -> Void)? = nil) throws(TransportFailure) {
        client = try Client(options, .admin, clientID: "rfmd-\(options.instance)-admin")
        var lastError: String?
        client.callbacks.onError = { code, text in
            if code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN { onNoBroker?(lastError ?? text) } else { lastError = text }
        }
    }

    package func close() { client.destroy() }

    package func poll() { rd_kafka_poll(client.pointer, 0) }

    package func clusterID() throws(TransportFailure) -> String {
        guard let text = rd_kafka_clusterid(client.pointer, KafkaAdmin.timeout) else {
            throw .retriable("no broker responds")
        }
        defer { rd_kafka_mem_free(client.pointer, text) }
        return String(cString: text)
    }

    package func topics() throws(TransportFailure) -> [String: Int32] { try describe { $0.partition_cnt } }

    package func minReplicaCounts() throws(TransportFailure) -> [String: Int32] {
        try describe { topic in
            UnsafeBufferPointer(start: topic.partitions, count: Int(topic.partition_cnt)).map(\.replica_cnt).min() ?? 0
        }
    }

    private func describe(_ body: (rd_kafka_metadata_topic) -> Int32) throws(TransportFailure) -> [String: Int32] {
        var topics: [String: Int32] = [:]
        try client.describeTopics(within: KafkaAdmin.timeout) { topic in
            if topic.err == RD_KAFKA_RESP_ERR_NO_ERROR { topics[String(cString: topic.topic)] = body(topic) }
        }
        return topics
    }

    package func configuration(of topic: String) throws(TransportFailure) -> [String: String] {
        try configuration(RD_KAFKA_RESOURCE_TOPIC, topic)
    }

    package func brokerConfiguration() -> [String: String]? {
        do throws(TransportFailure) {
            let broker = try client.brokerIDs(within: KafkaAdmin.timeout).first
            return try broker.map { (broker) throws(TransportFailure) in
                try configuration(RD_KAFKA_RESOURCE_BROKER, String(broker))
            }
        } catch { return nil }
    }

    package func brokerCount() -> Int? { try? client.brokerIDs(within: KafkaAdmin.timeout).count }

    private func configuration(
        _ kind: rd_kafka_ResourceType_t, _ name: String
    ) throws(TransportFailure) -> [String: String] {
        var resource: OpaquePointer? = rd_kafka_ConfigResource_new(kind, name)
        defer { rd_kafka_ConfigResource_destroy(resource) }
        return try request("configuration of \(name)", RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS) { options, queue in
            rd_kafka_DescribeConfigs(client.pointer, &resource, 1, options, queue)
        } read: { (event) throws(TransportFailure) -> [String: String] in
            var count = 0
            guard
                let resources = rd_kafka_DescribeConfigs_result_resources(
                    rd_kafka_event_DescribeConfigs_result(event), &count), count == 1
            else { throw .retriable("configuration of \(name)") }
            let error = rd_kafka_ConfigResource_error(resources[0])
            // The metadata of a newly created topic may not have reached every broker yet.
            if error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART {
                throw .retriable("configuration of \(name): the broker does not know the topic yet")
            }
            if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(error, "configuration of \(name)") }
            var entries = 0
            guard let configs = rd_kafka_ConfigResource_configs(resources[0], &entries) else { return [:] }
            var result: [String: String] = [:]
            for index in 0..<entries {
                guard let key = rd_kafka_ConfigEntry_name(configs[index]),
                    let value = rd_kafka_ConfigEntry_value(configs[index])
                else { continue }
                result[String(cString: key)] = String(cString: value)
            }
            return result
        }
    }

    package func tryCreate(
        _ topics: [TopicSpecification], validateOnly: Bool
    ) throws(TransportFailure) -> [String: String] {
        if topics.isEmpty { return [:] }
        var list: [OpaquePointer?] = []
        defer { for topic in list { rd_kafka_NewTopic_destroy(topic) } }
        for topic in topics {
            var text = [CChar](repeating: 0, count: 512)
            guard
                let new = rd_kafka_NewTopic_new(
                    topic.name, topic.partitions, topic.replicas ?? -1, &text, text.count)
            else {
                throw .fatal("topic \(topic.name): \(stringFromCBuffer(text))")
            }
            for (name, value) in topic.configuration { rd_kafka_NewTopic_set_config(new, name, value) }
            list.append(new)
        }
        var rejections: [String: String] = [:]
        try request("create topics", RD_KAFKA_ADMIN_OP_CREATETOPICS) { options, queue in
            rd_kafka_AdminOptions_set_validate_only(options, validateOnly ? 1 : 0, nil, 0)
            rd_kafka_CreateTopics(client.pointer, &list, list.count, options, queue)
        } read: { (event) throws(TransportFailure) -> Void in
            var count = 0
            guard let results = rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event), &count)
            else { return }
            for index in 0..<count {
                let error = rd_kafka_topic_result_error(results[index])
                if error == RD_KAFKA_RESP_ERR_NO_ERROR || error == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS { continue }
                let reason = rd_kafka_topic_result_error_string(results[index]).map { String(cString: $0) } ?? ""
                let name = String(cString: rd_kafka_topic_result_name(results[index]))
                if error == RD_KAFKA_RESP_ERR_POLICY_VIOLATION || error == RD_KAFKA_RESP_ERR_INVALID_CONFIG {
                    rejections[name] = reason
                    continue
                }
                let text = "create topic \(name): \(reason)"
                // While a broker starts or stops, there can briefly be fewer brokers than the replication factor.
                if error == RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR { throw .retriable(text) }
                throw TransportFailure(error, text)
            }
        }
        return rejections
    }

    package func grow(_ topic: String, to partitions: Int32) throws(TransportFailure) {
        var growth = rd_kafka_NewPartitions_new(topic, Int(partitions), nil, 0)
        defer { rd_kafka_NewPartitions_destroy(growth) }
        try request("add partitions to \(topic)", RD_KAFKA_ADMIN_OP_CREATEPARTITIONS) { options, queue in
            rd_kafka_CreatePartitions(client.pointer, &growth, 1, options, queue)
        } read: { (event) throws(TransportFailure) -> Void in
            var count = 0
            let results = rd_kafka_CreatePartitions_result_topics(rd_kafka_event_CreatePartitions_result(event), &count)
            guard let results, count == 1 else { return }
            let error = rd_kafka_topic_result_error(results[0])
            if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(error, "add partitions to \(topic)") }
        }
    }

    package func delete(_ topics: [String]) throws(TransportFailure) {
        if topics.isEmpty { return }
        var list = topics.map { rd_kafka_DeleteTopic_new($0) }
        defer { for topic in list { rd_kafka_DeleteTopic_destroy(topic) } }
        try request("delete topics", RD_KAFKA_ADMIN_OP_DELETETOPICS) { options, queue in
            rd_kafka_DeleteTopics(client.pointer, &list, list.count, options, queue)
        } read: { (event) throws(TransportFailure) -> Void in
            var count = 0
            guard let results = rd_kafka_DeleteTopics_result_topics(rd_kafka_event_DeleteTopics_result(event), &count)
            else { return }
            for index in 0..<count {
                let error = rd_kafka_topic_result_error(results[index])
                if error == RD_KAFKA_RESP_ERR_NO_ERROR || error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART { continue }
                let text = "delete topic \(String(cString: rd_kafka_topic_result_name(results[index])))"
                // Brokers report disabled deletion as an invalid request to older clients, such as librdkafka 2.0.2.
                if error == RD_KAFKA_RESP_ERR_TOPIC_DELETION_DISABLED || error == RD_KAFKA_RESP_ERR_INVALID_REQUEST {
                    throw .fatal("\(text): the brokers refused. Check that they have delete.topic.enable=true")
                }
                throw TransportFailure(error, text)
            }
        }
    }

    package func delete(group: String) throws(TransportFailure) -> GroupDeletion {
        var deletion: OpaquePointer? = rd_kafka_DeleteGroup_new(group)
        defer { rd_kafka_DeleteGroup_destroy(deletion) }
        return try request("delete group \(group)", RD_KAFKA_ADMIN_OP_DELETEGROUPS) { options, queue in
            rd_kafka_DeleteGroups(client.pointer, &deletion, 1, options, queue)
        } read: { (event) throws(TransportFailure) -> GroupDeletion in
            var count = 0
            guard let results = rd_kafka_DeleteGroups_result_groups(rd_kafka_event_DeleteGroups_result(event), &count),
                count == 1, let error = rd_kafka_group_result_error(results[0])
            else { return .done }
            switch rd_kafka_error_code(error) {
            case RD_KAFKA_RESP_ERR_NO_ERROR, RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND: return .done
            case RD_KAFKA_RESP_ERR_NON_EMPTY_GROUP: return .isInUse
            default: throw TransportFailure(rd_kafka_error_code(error), "delete group \(group)")
            }
        }
    }

    package func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws(TransportFailure) {
        if offsets.isEmpty { return }
        let list = PartitionList(offsets)
        var deletion: OpaquePointer? = rd_kafka_DeleteRecords_new(list.pointer)
        defer { rd_kafka_DeleteRecords_destroy(deletion) }
        try request("trim", RD_KAFKA_ADMIN_OP_DELETERECORDS) { options, queue in
            rd_kafka_DeleteRecords(client.pointer, &deletion, 1, options, queue)
        } read: { (event) throws(TransportFailure) -> Void in
            guard let result = rd_kafka_DeleteRecords_result_offsets(rd_kafka_event_DeleteRecords_result(event)) else {
                return
            }
            for (partition, _, error) in PartitionList.elements(result) where error != RD_KAFKA_RESP_ERR_NO_ERROR {
                throw TransportFailure(error, "trim \(partition)")
            }
        }
    }

    private func request<Result>(
        _ description: String, _ operation: rd_kafka_admin_op_t, _ send: (OpaquePointer?, OpaquePointer?) -> Void,
        read: (OpaquePointer) throws(TransportFailure) -> Result
    ) throws(TransportFailure) -> Result {
        let queue = rd_kafka_queue_new(client.pointer)
        defer { rd_kafka_queue_destroy(queue) }
        let options = rd_kafka_AdminOptions_new(client.pointer, operation)
        defer { rd_kafka_AdminOptions_destroy(options) }
        var text = [CChar](repeating: 0, count: 512)
        rd_kafka_AdminOptions_set_request_timeout(options, KafkaAdmin.timeout, &text, text.count)
        send(options, queue)
        guard let event = rd_kafka_queue_poll(queue, KafkaAdmin.timeout + 5_000) else {
            throw .retriable("\(description): no response")
        }
        defer { rd_kafka_event_destroy(event) }
        let error = rd_kafka_event_error(event)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR {
            throw TransportFailure(error, "\(description): \(String(cString: rd_kafka_event_error_string(event)))")
        }
        return try read(event)
    }
}
