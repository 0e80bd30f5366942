// Notices two losses of webhooks that no silence reveals: a time in which none could be stored, and a shop that still
// reports new orders, but no longer their changes.
import Folders
import Model
import Reporting
import Synchronization
import Webhooks

/// All times are those of the wall clock, in ms.
final class WebhookWatch: Sendable {
    private struct State {
        /// When a webhook could last be stored. It is nil until the shop has sent its first.
        var availableAt: Int64?
        var isAvailable = false
        /// For each topic that has had a webhook, the orders that were created since the last one was updated.
        var creations: [String: Int] = [:]
        var routes: [ReceiveRoute] = []
        var hasPull = false

        func losesWebhooks(inOutageOf duration: Int64) -> Bool {
            routes.contains { creations[$0.topic] != nil && duration >= $0.kind.harmlessOutage }
        }
    }

    private let notes: WebhookNotes?
    private let state: Mutex<State>
    /// Its lock also keeps two threads from writing at once.
    private let savedAt = Mutex<Int64>(0)

    /// In WooCommerce, nearly every checkout also updates its order.
    private static let maxCreations = 10
    /// After a crash, an outage seems up to this much longer than it was.
    private static let saveInterval: Int64 = 15_000
    /// An outage is reported for this long, which covers a weekend.
    private static let outageShown = 3 * CivilTime.millisecondsPerDay

    init(_ notes: WebhookNotes?) {
        self.notes = notes
        let lines = notes?.progress.text?.split(separator: "\n") ?? []
        var saved = State(availableAt: lines.first.flatMap { CivilTime.parse(String($0)) })
        for words in lines.dropFirst().map({ $0.split(separator: " ") }) where words.count == 2 {
            saved.creations[String(words[0])] = UInt32(words[1]).map(Int.init)
        }
        state = Mutex(saved)
    }

    func use(_ routes: [ReceiveRoute], hasPull: Bool) {
        state.withLock { ($0.routes, $0.hasPull) = (routes.filter { !$0.isLimitedToClicks }, hasPull) }
    }

    /// Header names must be lowercase.
    func noteWebhook(at route: ReceiveRoute, headers: [String: String], now: Int64) {
        state.withLock { state in
            state.availableAt = state.availableAt ?? now
            switch headers["x-wc-webhook-topic"] {
            case "order.created": state.creations[route.topic, default: 0] += 1
            case "order.updated": state.creations[route.topic] = 0
            default: state.creations[route.topic, default: 0] += 0
            }
        }
    }

    /// Call this every few seconds. It writes to the disk, so it must not run between two requests.
    func note(isAvailable: Bool, isStopping: Bool = false, now: Int64) {
        let before = state.withLock { state in
            defer {
                state.isAvailable = isAvailable
                if isAvailable && state.availableAt != nil { state.availableAt = now }
            }
            return state
        }
        guard isAvailable, let since = before.availableAt else { return }
        if !before.isAvailable && before.losesWebhooks(inOutageOf: now - since) {
            // An earlier outage that no import has made up for stays within the reported time.
            notes?.outage.write(
                [outage(now: now)?.start ?? since, now].map { CivilTime.text($0 - $0 % 1_000) }.joined(separator: " "))
        }
        savedAt.withLock { savedAt in
            guard isStopping || abs(now - savedAt) >= Self.saveInterval else { return }
            savedAt = now
            let lines = [CivilTime.text(now)] + before.creations.map { "\($0) \($1)" }
            notes?.progress.write(lines.joined(separator: "\n"))
        }
    }

    private func outage(now: Int64) -> (start: Int64, end: Int64)? {
        notes?.outageTimes.flatMap { now - $0.end < Self.outageShown ? $0 : nil }
    }

    func problems(now: Int64) -> [HealthProblem] {
        let state = state.withLock { $0 }
        // Beside a pull, an import is refused unless it says that its orders are others.
        let catchUp =
            state.hasPull
            ? "import a new export of any orders that rfmd does not fetch, in the cockpit or with "
                + "'rfmd import --send --announce --shop NAME', where NAME is their shop, or none"
            : "import a new export, in the cockpit or with 'rfmd import --send --announce'"
        var problems: [HealthProblem] = Set(state.routes.map(\.topic)).sorted().compactMap { topic in
            guard let count = state.creations[topic], count >= Self.maxCreations else { return nil }
            return HealthProblem(
                .ordersNotUpdated, about: topic,
                "'\(topic)' has had \(count) new orders but no update, so later payments and refunds are missing",
                remedy: "set the shop's webhook for order.updated to Active, and \(catchUp)")
        }
        // A pull that was added since the outage may have made up for it.
        if let (start, end) = outage(now: now), state.losesWebhooks(inOutageOf: end - start) {
            let text =
                "rfmd may have missed webhooks between \(CivilTime.text(start)) and \(CivilTime.text(end)), because it could not receive them"
            let remedy = "check that the shop has not disabled its webhooks, and \(catchUp)"
            problems.append(HealthProblem(.webhooksMissed, text, remedy: remedy))
        }
        return problems
    }
}

extension ReceiveRoute.Kind {
    /// How long the vendor keeps sending a webhook again, in ms. The others get only the time of an ordinary restart.
    fileprivate var harmlessOutage: Int64 {
        switch self {
        case .shopify: 4 * 3_600_000
        case .stripe: 3 * CivilTime.millisecondsPerDay
        case .woocommerce, .standard, .segment, .rudderstack, .bearer: 30_000
        }
    }
}
