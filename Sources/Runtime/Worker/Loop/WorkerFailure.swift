// The failures that end a worker's session, its run with one set of Kafka clients. They are classified by how the
// worker responds.

package enum WorkerFailure: Error {
    /// A Kafka call failed. The worker discards its customer state and its clients, and recovers with new ones. It
    /// exits instead if another process has replaced it, or if the brokers deny a request at startup.
    case transport(TransportFailure)
    /// Continuing would lose or corrupt data, so the worker stops. The message says how to resolve the problem.
    case refused(String)
    /// The configured rules are incompatible with the active ones, so the worker stops. The message says how to resolve
    /// the problem.
    case misconfigured(String)
    /// A replayed batch differs from the committed one. This is a bug, and the worker stops.
    case defect(String)
}
