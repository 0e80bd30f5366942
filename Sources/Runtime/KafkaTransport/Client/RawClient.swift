// A librdkafka client without rfmd's settings. It stands for another program, such as a benchmark's baseline.
import CRDKafka
import Worker

package final class RawClient {
    /// Receives a delivery report, on the thread that polls or flushes the producer.
    package typealias OnDelivery = (UnsafePointer<rd_kafka_message_t>) -> Void

    package let pointer: OpaquePointer
    private let callbacks = ClientCallbacks(onLog: nil)

    init(_ kind: rd_kafka_type_t, _ properties: [(String, String)], onDelivery: OnDelivery?) throws(TransportFailure) {
        // Log only errors, and not the retries against a broker that has just started.
        let conf = try Client.configuration([("log_level", "3")] + properties, callbacks)
        callbacks.onDelivery = onDelivery
        if onDelivery != nil { rd_kafka_conf_set_dr_msg_cb(conf, Client.deliveryCallback) }
        pointer = try Client.makeHandle(kind, conf, callbacks)
    }

    deinit { ClientHandle.destroy(pointer) }
}
