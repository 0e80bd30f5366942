// Destroys a librdkafka client handle without triggering a double free in librdkafka.
import CRDKafka

package enum ClientHandle {
    /// Destroys the handle without leaving a group or waiting for responses. A producer's undelivered messages are
    /// discarded, and its delivery and error callbacks may run on the calling thread. Blocks until librdkafka's threads
    /// have exited.
    package static func destroy(_ handle: OpaquePointer) {
        if rd_kafka_type(handle) == RD_KAFKA_PRODUCER { discardMessages(of: handle) }
        rd_kafka_destroy_flags(handle, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE)
    }

    /// Purges the producer until it holds no messages, so that no Produce request is left to fail.
    ///
    /// librdkafka frees the text of the last transaction error (`rd_kafka_txns_term`) before it stops its broker
    /// threads, but keeps the dangling pointer. If a Produce request fails fatally in between, for example because the
    /// producer was fenced, `rd_kafka_txn_set_fatal_error` frees the text again and corrupts the heap
    /// (docs/development/decisions/0002).
    private static func discardMessages(of producer: OpaquePointer) {
        // The purge fails the open transaction, which librdkafka would log as an error.
        rd_kafka_set_log_level(producer, -1)
        // Let a new transaction send its first AddPartitionsToTxn, which fails an assertion during destruction.
        rd_kafka_flush(producer, 100)
        // One purge can miss messages that are moving to another broker's thread. The queue length includes each
        // message until its delivery report has been served.
        while rd_kafka_outq_len(producer) > 0 {
            rd_kafka_purge(producer, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT)
            rd_kafka_poll(producer, 10)
        }
    }
}
