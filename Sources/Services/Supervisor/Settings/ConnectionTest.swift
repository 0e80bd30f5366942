// Tests a connection for an owner. A failure gives the response's status, but never its body, so that the form cannot be
// used to read from another server.
import Cockpit
import Config
import Delivery
import HTTPClient
import Model
import Pull
import Reporting
import Settings
import Threads

enum ConnectionTest {
    static func run(_ connection: Connection, _ configuration: Configuration) throws(Problem) {
        if case .destination(let destination) = connection.entry {
            return try run(destination: destination.name.value, configuration)
        }
        guard case .pull(let pull) = connection.entry,
            let plan = configuration.pulls.first(where: { $0.settings.topic.value == pull.topic.value })
        else { return }
        do throws(PullFailure) { _ = try (plan.makeSource(Cancellation()) as? WooCommerceSource)?.api.overview() } catch
        {
            throw problem(error)
        }
    }

    static func run(destination name: String, _ configuration: Configuration) throws(Problem) {
        guard let destination = try? configuration.destinations(named: name).first?.destination else {
            throw Problem(code: .missing, "a secret of '\(name)' is missing")
        }
        if destination.kind == .postgres {
            do throws(Pause) { return try ProfileTable(destination).prepare(ladders: destination.ladders) } catch {
                throw Problem(code: .testFailed, "the database refuses the connection")
            }
        }
        let now = TrustedClock.systemClocks().real
        let verdict =
            destination.kind.traits.messagesCustomers
            ? destination.sendSampleAction(of: .init(playbook: "test", arm: "test"), parameters: [:], now: now)
            : destination.sendSample(now: now)
        guard let (reason, _) = destination.problem(withSample: verdict, type: .test) else { return }
        if reason == AddressCheck.notPublic { throw Problem(code: .privateAddress, reason, field: "url") }
        let status = reason.prefixMatch(of: /HTTP [0-9]{3}/).map { String($0.output) }
        let isKeyRefused = status == "HTTP 401" || status == "HTTP 403"
        throw Problem(code: isKeyRefused ? .keyRefused : .testFailed, status ?? "no answer, or a refusal")
    }

    /// The text of a pull's failure quotes no body.
    static func problem(_ failure: PullFailure) -> Problem {
        if failure.text.hasSuffix(AddressCheck.notPublic) {
            return Problem(code: .privateAddress, AddressCheck.notPublic, field: "url")
        }
        return Problem(code: failure.isKeyRefused ? .keyRefused : .testFailed, failure.text)
    }
}
