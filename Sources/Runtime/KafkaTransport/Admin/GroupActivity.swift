// Asks the brokers whether a consumer group has members, which shows whether any daemon of the group is running.
import CRDKafka
import Worker

extension ClientOptions {
    private static let timeout: Int32 = 15_000

    package func groupHasMembers() throws(TransportFailure) -> Bool {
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
            return rd_kafka_ConsumerGroupDescription_member_count(groups[0]) > 0
        }
        if rd_kafka_error_code(error) == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND { return false }
        throw TransportFailure(rd_kafka_error_code(error), description)
    }
}
