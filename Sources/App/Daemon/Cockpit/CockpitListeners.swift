// The cockpit's listeners: a local Unix socket and the HTTP address of the page. The cockpit only listens on a
// non-loopback address while at least one user can sign in.
import Cockpit
import HTTPServer
import Settings
import Telemetry

/// Opens and closes the listeners. Only the main thread uses it.
final class CockpitListeners {
    private let settings: CockpitSettings
    private let answers: CockpitServer
    private let health: CockpitHealth
    private let people: UserStore
    private let logger: Logger
    private let wanted: ListenAddress
    private var page: HTTPServer?
    private var local: HTTPServer?
    private var hasComplained = false

    init(
        _ settings: CockpitSettings, _ answers: CockpitServer, _ health: CockpitHealth, _ people: UserStore,
        _ logger: Logger
    ) {
        guard let address = ListenAddress(settings.listen.value) else {
            preconditionFailure("cockpit.listen is invalid although the configuration was validated")
        }
        (self.settings, self.answers, self.health, self.people) = (settings, answers, health, people)
        (self.logger, wanted) = (logger, address)
    }

    /// The page's address, or nil while the page is not being served.
    var address: String? { page?.address }

    private var options: HTTPServer.Options { .init(answersMayLast: true, acceptsPosts: true) }

    func begin() throws(HTTPFailure) {
        if isAllowed { try listen() }
        let whereTo = page?.address ?? "http://\(wanted.text(port: wanted.port))"
        do throws(HTTPFailure) {
            local = try HTTPServer(socket: settings.socket.value, options) { [answers, health] question in
                health.answer(question) { answers.answerLocally(question, address: whereTo) }
            }
        } catch { throw HTTPFailure(text: "cockpit.socket: \(error.text)") }
        goOn()
    }

    private var isAllowed: Bool { wanted.isLoopback || !people.isEmpty }

    private func listen() throws(HTTPFailure) {
        do throws(HTTPFailure) {
            page = try HTTPServer(at: wanted, options) { [answers, health] question in
                health.answer(question) { answers.answer(question) }
            }
        } catch {
            throw HTTPFailure(text: "cockpit.listen: cannot listen at \(settings.listen.value): \(error.text)")
        }
        logger.notice(
            .cockpitListening, "the cockpit is listening", [("at", page?.address ?? ""), ("link", "rfmd cockpit link")])
    }

    /// Opens or closes the page's listener as users are added and removed. Call it periodically.
    func goOn() {
        if page != nil && !isAllowed {
            page = nil
            logger.notice(
                .cockpitLocalOnly, "the cockpit now listens only on its local socket",
                [("reason", "the last user was removed")])
        }
        guard page == nil else { return }
        if isAllowed {
            do throws(HTTPFailure) { try listen() } catch {
                logger.log(
                    .error, .cockpitListenFailed, "the cockpit cannot listen: retrying", [("reason", error.text)],
                    id: error.text)
            }
        } else if !hasComplained {
            hasComplained = true
            logger.warning(
                .cockpitNoUsers, "the cockpit page is not being served",
                [
                    (
                        "reason",
                        "cockpit.listen is not a loopback address and there are no users: run rfmd cockpit user NAME"
                    )
                ])
        }
    }
}
