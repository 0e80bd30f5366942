// Retries transport calls that are safe to repeat.

/// Calls `body` until it succeeds or throws a failure that is not retriable. `pause` runs between attempts. It should
/// wait briefly, and can throw to give up.
func retrying<Result>(
    _ pause: () throws(TransportFailure) -> Void, _ body: () throws(TransportFailure) -> Result
) throws(TransportFailure) -> Result {
    while true {
        do throws(TransportFailure) { return try body() } catch {
            guard case .retriable = error else { throw error }
        }
        try pause()
    }
}
