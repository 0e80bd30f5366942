// Carries the sender's requests to a receiver, and turns their outcomes into verdicts that are safe to store.
import HTTPClient
import Webhooks

/// Sends HTTP requests. The tests replace libcurl with a simulated receiver.
package protocol Transport: AnyObject {
    func start(_ request: WebPool.Request, tag: Int)
    func poll(_ milliseconds: Int64) -> [(tag: Int, outcome: WebPool.Outcome)]
}

extension WebPool: Transport {
    package convenience init(for destination: Destination) {
        var options = Options()
        (options.timeoutMilliseconds, options.certificates) = (destination.timeout, destination.certificates)
        options.requiresPublicAddress = destination.requiresPublicAddress
        options.proxy = destination.proxy?.revealed()
        options.reusesConnections = destination.kind.implementation.traits.deduplicatesEvents
        self.init(options)
    }
}

extension Destination {
    /// Returns the verdict for an outcome, with all secrets and contacts redacted from its error messages.
    func verdict(on outcome: WebPool.Outcome, count: Int, contacts: [Secret] = [], now: Int64) -> Verdict {
        let verdict: Verdict =
            switch outcome {
            case .response(let response): kind.implementation.verdict(on: response, count: count, now: now)
            case .notSent(let text): .unavailable(text)
            case .unanswered(let text): .unknown(text)
            case .forbidden(let text): .misconfigured(text)
            case .notPublic: .misconfigured(AddressCheck.notPublic)
            }
        let mask = contacts.isEmpty || verdict == .done() ? nil : ContactMask(contacts)
        func redacted(_ text: String) -> String { self.redacted(text, mask: mask) }
        switch verdict {
        case .done(let refused): return .done(refused: refused.mapValues(redacted))
        case .slowDown: return verdict
        case .unavailable(let text): return .unavailable(redacted(text))
        case .unknown(let text): return .unknown(redacted(text))
        case .misconfigured(let text): return .misconfigured(redacted(text))
        case .gone(let text): return .gone(redacted(text))
        case .rejected(let text): return .rejected(redacted(text))
        case .refused(let text): return .refused(redacted(text))
        }
    }
}
