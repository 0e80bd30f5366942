// Checks the `receive` section, and converts it into the routes of `rfmd receive`. Loading a configuration neither reads
// a route's secrets nor looks for its input, so a route that `rfmd init` wrote and nobody uses stops no other service.
import HTTPServer
import Intake
import Model
import Settings
import Webhooks

extension Configuration {
    static func checkReceive(_ receive: ReceiveSettings, _ problems: Problems) {
        for address in [receive.listen, receive.monitor] where ListenAddress(address.value) == nil {
            problems.add(at: address, "'\(address.value)' is not an address and port such as 127.0.0.1:9472")
        }
        let kinds = ReceiveRoute.Kind.allCases.map(\.rawValue)
        for kind in receive.routes.map(\.kind) {
            if let problem = DestinationKindCheck.choiceProblem(kind.value, among: kinds) {
                problems.add(at: kind, problem)
            }
        }
    }

    /// Returns the routes with their secrets. With `mayWait`, a secret that cannot be read is no error, and `waiting` has
    /// the paths of such routes.
    package func receiveRoutes(mayWait: Bool) throws(SettingsProblems) -> (
        routes: [ReceiveRoute], waiting: [String: MissingSecret]
    ) {
        var (routes, waiting, problems) = ([ReceiveRoute](), [String: MissingSecret](), [SettingsProblem]())
        for written in settings.receive.routes {
            var (route, own) = route(written)
            if let route {
                routes.append(route)
                if mayWait {
                    waiting[route.path] = MissingSecret(of: "the webhook at \(route.path)", taking: &own, command: nil)
                }
            }
            problems += own.map(\.problem)
        }
        guard problems.isEmpty else { throw SettingsProblems(problems: problems) }
        return (routes, waiting)
    }

    /// Returns what would keep `rfmd receive` from starting.
    package func receiveProblems() -> [DestinationProblem] { settings.receive.routes.flatMap { route($0).problems } }

    private func route(_ written: ReceiveSettings.Route) -> (route: ReceiveRoute?, problems: [DestinationProblem]) {
        guard let kind = ReceiveRoute.Kind(rawValue: written.kind.value) else {
            preconditionFailure("a configuration with an unknown kind of route was loaded")
        }
        var problems: [DestinationProblem] = []
        let secrets = written.secrets.compactMap { readSecret($0, &problems, check: kind.problem) }
        if written.only != nil, let other = unlimitedRoute(withOneOf: secrets) {
            let message = "this route's key is public, so \(other.path.value) must have another secret"
            problems.append((problem(written.path.location, written.path.key, message), false))
        }
        do throws(TextFailure) {
            let route = ReceiveRoute(
                path: written.path.value, kind: kind, secrets: secrets, source: try source(of: written),
                isLimitedToClicks: written.only == .clicks)
            return (route, problems)
        } catch {
            let problem = problem(written.topic.location, written.topic.key, error.text)
            // A route without a readable secret may not be in use.
            return (nil, problems + [(problem, isUnavailable: secrets.isEmpty)])
        }
    }

    private func unlimitedRoute(withOneOf secrets: [Secret]) -> ReceiveSettings.Route? {
        let texts = secrets.map { $0.revealed() }
        return settings.receive.routes.first { route in
            route.only == nil
                && route.secrets.contains { (try? $0.read(in: secretsFolder)).map(texts.contains) == true }
        }
    }

    /// Returns the input to which a route writes, if it can read the route's records.
    private func source(of route: ReceiveSettings.Route) throws(TextFailure) -> SourceMapping {
        let source = try Self.unkeyedSource(route.topic.value, records: "webhooks", settings.inputs, sources)
        let input = settings.inputs.first { $0.topic.value == source.topic }
        // A vendor's format would silently skip another vendor's records.
        if let format = input?.intake?.formatName, ReceiveRoute.Kind(rawValue: format) != nil,
            let expected = BuiltInFormats.file(route.kind.value), expected != BuiltInFormats.file(format)
        {
            throw TextFailure(text: "this topic's format is \(format): give \(route.kind.value) an input of its own")
        }
        return source
    }

    /// Returns the input with this topic, if it can read records whose keys mean nothing. `records` names them in errors.
    static func unkeyedSource(_ topic: String, records: String, _ inputs: [InputSettings], _ sources: [SourceMapping])
        throws(TextFailure) -> SourceMapping
    {
        guard inputs.contains(where: { $0.topic.value == topic }) else {
            let topics = inputs.map(\.topic.value).joined(separator: ", ")
            throw TextFailure(text: "expected the topic of one of the inputs: \(topics)")
        }
        guard let source = sources.first(where: { $0.topic == topic }) else {
            throw TextFailure(text: "\(records) are not keyed by customer: set 'intake: true' on this topic's input")
        }
        if source.readsKey {
            throw TextFailure(
                text: "\(records) have no key of their own: remove the path 'key' from this topic's mapping")
        }
        return source
    }
}
