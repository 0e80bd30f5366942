// The named checks behind /livez and /readyz. Responses use the same format as Kubernetes' own health endpoints.
import HTTPServer

package struct HealthCheck: Sendable {
    let name: String
    /// Why the check failed, or nil if it passed.
    package let problem: String?

    package init(_ name: String, _ problem: String?) { (self.name, self.problem) = (name, problem) }

    package var failure: String? { problem.map { "\(name) failed: \($0)" } }

    /// `notes` are lines about what needs attention although it fails no check.
    package static func response(_ checks: [HealthCheck], _ request: HTTPRequest, notes: String = "") -> HTTPResponse {
        let failed = checks.contains { $0.problem != nil }
        if !failed && request.parameters["verbose"] == nil { return HTTPResponse(200, "ok\n" + notes) }
        let lines = checks.map { check in
            check.failure.map { "[-]\($0)\n" } ?? "[+]\(check.name) ok\n"
        }
        return HTTPResponse(failed ? 503 : 200, lines.joined() + notes + (failed ? "check failed\n" : "check passed\n"))
    }

    /// Parses a query parameter as a threshold. Returns `.max` if the parameter is absent, and nil if it is negative or
    /// not an integer.
    package static func threshold(_ parameter: String, _ request: HTTPRequest) -> Int64? {
        guard let text = request.parameters[parameter] else { return .max }
        return Int64(text).flatMap { $0 < 0 ? nil : $0 }
    }
}
