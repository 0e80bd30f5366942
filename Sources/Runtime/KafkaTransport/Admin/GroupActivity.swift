// Asks the brokers about a consumer group's members and commits, which show what daemons of the group are running, or
// have run.
import CRDKafka
import Worker

extension ClientOptions {
    private static let timeout: Int32 = 15_000

    package func groupHasMembers() throws(TransportFailure) -> Bool { try !memberClientIDs().isEmpty }

    package func instances(reading inputs: [TopicPartition]) throws(TransportFailure) -> GroupInstances {
        var instances = GroupInstances()
        // A worker's client id is `rfmd-INSTANCE-NUMBER`.
        instances.members = try memberClientIDs().map {
            $0.split(separator: "-", omittingEmptySubsequences: false).dropFirst().dropLast().joined(separator: "-")
        }
        if inputs.isEmpty { return instances }
        // This client does not wait for the open transaction of an instance that has died.
        let client = try Client.forHighWatermarks(self, clientID: "rfmd-\(instance)-admin")
        let list = PartitionList(inputs)
        let error = rd_kafka_committed(client.pointer, list.pointer, Self.timeout)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(error, "committed offsets") }
        for (partition, name) in list.metadata { instances.lastCommitters[partition.partition] = name }
        for (partition, offset, _) in PartitionList.elements(list.pointer) where offset >= 0 {
            instances.offsets[partition] = offset
        }
        return instances
    }

    private func memberClientIDs() throws(TransportFailure) -> [String] {
        let description = "describe group \(group)"
        let client = try Client(self, .admin, clientID: "rfmd-\(instance)-admin")
        defer { client.destroy() }
        let queue = rd_kafka_queue_new(client.pointer)
        defer { rd_kafka_queue_destroy(queue) }
        group.withCString { name in
            var names: [UnsafePointer<CChar>?] = [name]
            rd_kafka_DescribeConsumerGroups(client.pointer, &names, 1, nil, queue)
        }
        guard let event = rd_kafka_queue_poll(queue, Self.timeout) else {
            throw .retriable("\(description): no response")
        }
        defer { rd_kafka_event_destroy(event) }
        let failure = rd_kafka_event_error(event)
        if failure != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(failure, description) }
        var count = 0
        let result = rd_kafka_event_DescribeConsumerGroups_result(event)
        guard let groups = rd_kafka_DescribeConsumerGroups_result_groups(result, &count), count == 1 else {
            throw .retriable("\(description): no result")
        }
        guard let error = rd_kafka_ConsumerGroupDescription_error(groups[0]) else {
            return (0..<rd_kafka_ConsumerGroupDescription_member_count(groups[0])).map {
                let member = rd_kafka_ConsumerGroupDescription_member(groups[0], $0)
                return rd_kafka_MemberDescription_client_id(member).map { String(cString: $0) } ?? ""
            }
        }
        if rd_kafka_error_code(error) == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND { return [] }
        throw TransportFailure(rd_kafka_error_code(error), description)
    }
}
