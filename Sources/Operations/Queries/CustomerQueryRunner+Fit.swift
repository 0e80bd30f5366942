// Asks the cockpit, or a follower in this process, for a fit.
import Analysis
import Codec
import Config
import HTTPServer
import Intake
import Model

extension CustomerQueryRunner {
    /// Computes a fit from the state. The fit includes the statistics needed by `configuration` or by the running
    /// rules. If no model could be fitted, it includes the reason instead.
    ///
    /// The report counts the customers who would change segment if `configuration` and the fit were both applied. With
    /// `keepsRunningRules`, or without a configuration, it counts those who would change because of the fit alone.
    package func fit(
        _ configuration: Configuration?, horizon: Int64? = nil, keepsRunningRules: Bool = false
    ) throws(TextFailure) -> FitReport {
        var parameters = ["as": "binary", "rules": keepsRunningRules ? "running" : "given"]
        parameters["horizon"] = (horizon ?? configuration?.fitHorizon).map { "\($0)d" }
        let response = try send(HTTPRequest("/v1/fit", parameters, post: configuration?.version.encoded ?? []))
        if response.status == 200, let report = response.body.withUnsafeBytes(FitReport.init(encoded:)) {
            return report
        }
        throw response.analysisFailure
    }

    /// Returns how many events a change to `version` would cause, or nil if the state is not available.
    package func eventCount(under version: Version) -> Int? {
        guard let response = try? send(HTTPRequest("/v1/whatif", post: version.encoded)) else { return nil }
        let count: String? = Document.reading(response.body) { $0.member("events")?.asText ?? "" }
        return count.flatMap { Int($0) }
    }
}
