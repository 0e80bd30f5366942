// The query API under /v1/, which serves the page, other programs and `rfmd query`.
import HTTPServer
import History
import Model
import Synchronization
import Worker

package final class Cockpit: Sendable {
    package struct Options: Sendable {
        /// The URL of a customer in the shop's own system. `{customer_id}` is a placeholder for the customer's id.
        package var customerLink: String?
        /// The rule that decides who may appear on the follow-up list. If nil, the default rule applies.
        package var followUp: String?
        package var version: String
        /// When the cockpit started, in milliseconds.
        package var startedAt: Int64
        /// Returns the wall-clock time in milliseconds.
        package var now: @Sendable () -> Int64 = { TrustedClock.machine().real }
        /// Compiles the rules of a configuration, or returns all of its errors.
        package var rules: @Sendable ([UInt8]) -> Result<VersionSuccession.Rulebook, Refusal>
        /// Fetches the end offsets of the given ladders' topics, the warnings topic and the journal from the brokers.
        package var ends: Ends

        package typealias Ends = @Sendable (_ ladders: [String]) -> Result<TopicEnds, Refusal>

        package struct Refusal: Error {
            package var text: String

            package init(text: String) { self.text = text }
        }

        /// Returns the status of the daemon on this machine. It is nil if there is no way to get that status.
        package var daemon: (@Sendable () -> DaemonReport)?
        /// Called for each exported list with the user's name, the query and the number of customers.
        package var exported: @Sendable (String?, String, Int) -> Void = { _, _, _ in }

        package init(
            customerLink: String? = nil, followUp: String? = nil, version: String, startedAt: Int64,
            rules: @escaping @Sendable ([UInt8]) -> Result<VersionSuccession.Rulebook, Refusal>, ends: @escaping Ends
        ) {
            (self.customerLink, self.followUp) = (customerLink, followUp)
            (self.version, self.startedAt, self.rules, self.ends) = (version, startedAt, rules, ends)
        }
    }

    let shards: FollowedShards
    let options: Options
    let figures: CustomerAggregatesCache
    private let keeper: Keeper
    let ticks: FollowUpStore?
    let lists = KeptAnswers<CustomerList>()
    let followUps = KeptAnswers<FollowUpList>()
    let effects = KeptAnswers<FollowUpEffect?>(moment: 600_000)

    package init(_ shards: FollowedShards, _ options: Options, ticks: FollowUpStore? = nil) {
        (self.shards, self.options, self.ticks) = (shards, options, ticks)
        let keeper = Keeper()
        figures = CustomerAggregatesCache(shards, followUp: options.followUp) { census in
            keeper.past.withLock { $0 }?.keep(census)
        }
        self.keeper = keeper
    }

    /// Handles a request from this process, which needs no session.
    package func answer(_ request: HTTPRequest) -> HTTPResponse { dispatch(request, over: .inProcess) }

    /// Holds the history, which becomes available after the cockpit has started.
    private final class Keeper: Sendable {
        let past = Mutex<HistoryQueries?>(nil)
    }

    package var past: HistoryQueries? {
        get { keeper.past.withLock { $0 } }
        set { keeper.past.withLock { $0 = newValue } }
    }

    /// Saves the daily aggregates when they are due, even if no user requests them. Call it once a second.
    package func keepDays() {
        guard let past, past.isDue else { return }
        figures.refresh()
    }

    func json<Failure: Error>(_ body: (JSONWriter) throws(Failure) -> Void) throws(Failure) -> HTTPResponse {
        let json = JSONWriter()
        var failure: Failure?
        json.object { do throws(Failure) { try body(json) } catch { failure = error } }
        if let failure { throw failure }
        return HTTPResponse(200, .whole(json.out.array), type: RowFormat.json.type)
    }
}
