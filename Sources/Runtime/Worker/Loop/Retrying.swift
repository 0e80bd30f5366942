// Retries transport calls that are safe to repeat, and limits how long they wait.
import Threads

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

/// Returns the result of `request`, or nil if the brokers cannot provide it now and the caller should try again.
func ifAvailable<Response>(_ request: () throws(TransportFailure) -> Response) throws(TransportFailure) -> Response? {
    do throws(TransportFailure) { return try request() } catch {
        switch error {
        case .retriable, .missing: return nil
        case .abort, .fatal, .fenced, .denied: throw error
        }
    }
}

extension TrustedClock {
    /// Returns a `progress` callback that ends a read after this time. A read would wait for open transactions for ever.
    package func readLimit(
        _ milliseconds: Int64, reason: String = "the daemon still has an open transaction",
        pause: @escaping () throws(TransportFailure) -> Void = {}
    ) -> () throws(TransportFailure) -> Void {
        let deadline = elapsed() + milliseconds
        return { () throws(TransportFailure) in
            try pause()
            if self.elapsed() > deadline { throw .retriable(reason) }
        }
    }
}
