// Maps librdkafka's errors to the cases of `TransportFailure`.
import CRDKafka
import Worker

extension TransportFailure {
    private static let fencingCodes: Set<Int32> = [
        RD_KAFKA_RESP_ERR__FENCED.rawValue, RD_KAFKA_RESP_ERR_PRODUCER_FENCED.rawValue,
        RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID.rawValue,
    ]
    private static let transientCodes: Set<Int32> = [
        RD_KAFKA_RESP_ERR__TIMED_OUT.rawValue, RD_KAFKA_RESP_ERR__TRANSPORT.rawValue,
        RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN.rawValue,
        RD_KAFKA_RESP_ERR__RESOLVE.rawValue, RD_KAFKA_RESP_ERR__WAIT_COORD.rawValue,
        RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE.rawValue,
        RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS.rawValue, RD_KAFKA_RESP_ERR_NOT_COORDINATOR.rawValue,
        RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE.rawValue, RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION.rawValue,
        RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT.rawValue, RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE.rawValue,
        RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS.rawValue, RD_KAFKA_RESP_ERR_NOT_CONTROLLER.rawValue,
        RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT.rawValue,
        RD_KAFKA_RESP_ERR_NETWORK_EXCEPTION.rawValue, RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE.rawValue,
        brokerDestroyed,
    ]
    /// `RD_KAFKA_RESP_ERR__DESTROY_BROKER`, which only newer versions of librdkafka define. The request went to a
    /// broker that has since been removed from the client's list of brokers.
    private static let brokerDestroyed: Int32 = -137

    private static let missingCodes: Set<Int32> = [
        RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION.rawValue, RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC.rawValue,
        RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART.rawValue,
    ]

    private static let authorizationCodes: Set<Int32> = [
        RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED.rawValue, RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED.rawValue,
        RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED.rawValue,
        RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED.rawValue,
    ]

    /// Returns advice to append to the error message, or an empty string.
    private static func hint(_ code: rd_kafka_resp_err_t) -> String {
        authorizationCodes.contains(code.rawValue) ? ". See docs/operate/secure.md for the ACLs that rfmd needs" : ""
    }

    /// Classifies an error code. `operation` describes the call that failed.
    init(_ code: rd_kafka_resp_err_t, _ operation: String) {
        let text = "\(operation): \(String(cString: rd_kafka_err2str(code)))\(TransportFailure.hint(code))"
        if TransportFailure.fencingCodes.contains(code.rawValue) {
            self = .fenced(text)
        } else if TransportFailure.transientCodes.contains(code.rawValue) {
            self = .retriable(text)
        } else if TransportFailure.missingCodes.contains(code.rawValue) {
            self = .missing(text)
        } else {
            self = .fatal(text)
        }
    }

    /// Classifies and then destroys the error object returned by a transactional call. An error that is neither
    /// retriable nor abortable counts as fatal, as librdkafka's documentation requires.
    init(taking error: OpaquePointer, _ operation: String) {
        defer { rd_kafka_error_destroy(error) }
        let code = rd_kafka_error_code(error)
        let text = "\(operation): \(String(cString: rd_kafka_error_string(error)))\(TransportFailure.hint(code))"
        if TransportFailure.fencingCodes.contains(code.rawValue) || code == RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH {
            self = .fenced(text)
        } else if rd_kafka_error_is_fatal(error) == 1 {
            self = .fatal(text)
        } else if rd_kafka_error_txn_requires_abort(error) == 1 {
            self = .abort(text)
        } else if rd_kafka_error_is_retriable(error) == 1 {
            self = .retriable(text)
        } else {
            self = .fatal(text)
        }
    }
}
