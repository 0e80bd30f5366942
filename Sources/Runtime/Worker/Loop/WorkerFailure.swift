// The failures that end a worker session, classified by how the worker responds.

package enum WorkerFailure: Error {
    /// A Kafka call failed. The worker discards its shards and clients and recovers, unless it was fenced, in which
    /// case it exits.
    case transport(TransportFailure)
    /// Continuing would lose or corrupt data, so the worker stops. The message says how to resolve the problem.
    case refused(String)
    /// The configured rules are incompatible with the active ones, so the worker stops. The message says how to resolve
    /// the problem.
    case misconfigured(String)
    /// A replayed batch differs from the committed one. This is a bug, and the worker stops.
    case defect(String)
}
