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
        let result =
            destination.kind.traits.messagesCustomers
            ? destination.sendSampleAction(of: .init(playbook: "test", arm: "test"), parameters: [:], now: now)
            : destination.sendSample(now: now)
        if destination.problem(withSample: result, type: .test) != nil { throw problem(withFailed: result) }
    }

    private static var privateAddress: Problem { Problem(code: .privateAddress, AddressCheck.notPublic, field: "url") }

    private static func problem(withFailed sample: SampleResult) -> Problem {
        switch (sample.outcome, sample.verdict) {
        case (.notPublic, _): return privateAddress
        // The status does not explain a rate limit, or an event that an accepted request leaves out.
        case (_, .slowDown), (_, .done): break
        case (.response(let response), _):
            let isKeyRefused = response.status == 401 || response.status == 403
            return Problem(code: isKeyRefused ? .keyRefused : .testFailed, "HTTP \(response.status)")
        default: break
        }
        return Problem(code: .testFailed, "no answer, or a refusal")
    }

    /// The text of a pull's failure quotes no body.
    static func problem(_ failure: PullFailure) -> Problem {
        if failure.isAddressNotPublic { return privateAddress }
        return Problem(code: failure.isKeyRefused ? .keyRefused : .testFailed, failure.text)
    }
}
