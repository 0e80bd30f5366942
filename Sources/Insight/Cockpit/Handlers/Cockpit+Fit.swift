// Handles POST /v1/fit, which computes a fit from the live state. A fit consists of the churn model and the statistics
// that rules refer to. This file also chooses which fit to use when previewing changed rules.
import Analysis
import Codec
import HTTPServer
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    /// Returns the daemon's fit, or, if the daemon has none, a fit that the query server made for display only. Do not
    /// call this from inside a shard query.
    func displayFit() throws(Problem) -> DisplayFit { try fitter.displayFit() }

    /// Refreshes the display-only fit in the background when it is due. Call it once a second.
    package func refreshDisplayFitIfDue() { fitter.refreshInBackground() }

    /// Compiles the configuration in a request's body.
    func candidate(_ request: HTTPRequest) throws(Problem) -> VersionCompatibility.CompiledVersion {
        do throws(TextFailure) { return try options.compileRules(request.body).get() } catch {
            throw Problem(422, "invalid configuration", error.text)
        }
    }

    func fit(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        func choice(_ name: String, _ choices: [String]) throws(Problem) -> String {
            let value = request.parameters[name] ?? choices[0]
            if choices.contains(value) { return value }
            throw .invalidParameter(name, value, "expected \(choices.joined(separator: " or "))")
        }
        let (format, target) = (try choice("as", ["json", "binary"]), try choice("rules", ["given", "running"]))
        let horizon = try request.parameters["horizon"].map { text throws(Problem) in
            if let days = ChurnModel.horizon(text) { return days }
            throw .invalidParameter("horizon", text, ChurnModel.expectedHorizon)
        }
        shards.awaitCommittedBatches()
        let active = try fitter.shards.activeRules()
        let running = (version: active.version, rules: active.rules)
        let given = request.body.isEmpty ? running : try candidate(request)
        if let objection = VersionCompatibility.objection(to: given, after: running) {
            throw Problem(422, "these rules cannot be applied", objection.text, cause: objection.cause)
        }
        let chosen = target == "given" ? given : running
        let fit = try fitter.fit(chosen, covering: [given.rules, running.rules], horizon: horizon)
        let report = try FitReport(fit, fitter.shards, version: chosen.version)
        return format == "json"
            ? HTTPResponse(200, .whole(report.json), type: RowFormat.json.contentType)
            : HTTPResponse(200, .whole(report.encoded), type: "application/octet-stream")
    }

    /// Returns the rules to use for previewing `candidate`. If they need a fit, also returns where that fit comes from.
    ///
    /// The preview matches what the daemon would do: the rules get the daemon's fit, extended by the values that they
    /// lack. If the daemon has no fit, only changed rules get one, just for this preview.
    func fitted(
        _ candidate: VersionCompatibility.CompiledVersion
    ) throws(Problem) -> (rules: Ruleset, fit: PreviewFit?) {
        guard candidate.rules.needsFit else { return (candidate.rules, nil) }
        let active = try fitter.shards.activeRules()
        let (version, running) = (candidate.version, active.version)
        if var fit = running.fit {
            let lacksValues = fit.lacksValues(for: candidate.rules, after: active.rules)
            if lacksValues { fit = fit.adding(try fitter.fit(candidate), for: candidate.rules, after: active.rules) }
            return (version.ruleset(with: fit), PreviewFit(fit: fit, isPreviewOnly: lacksValues))
        }
        // The rule of a tag or of an automated campaign can need a model or further statistics, even if the segment
        // rules and the warnings are unchanged.
        let isUnchanged =
            version.ladders == running.ladders && version.warnings == running.warnings
            && version.scores == running.scores && candidate.rules.needsModel == active.rules.needsModel
            && Set(candidate.rules.statistics).isSubset(of: active.rules.statistics)
        let fit = isUnchanged ? nil : try fitter.fit(candidate)
        return (version.ruleset(with: fit), PreviewFit(fit: fit, isPreviewOnly: !isUnchanged))
    }
}

/// The fit that a preview used.
struct PreviewFit {
    var fit: Fit?
    var isPreviewOnly: Bool

    var text: String {
        guard let fit else {
            return "these rules need a fit, and none is in force: 'rfmd fit' shows which customers a fit would move"
        }
        let source =
            isPreviewOnly
            ? "this preview computes the values that the daemon's fit lacks for these rules, as 'rfmd reload' will"
            : "this preview uses the fit in force, \(fit.id)"
        return source + (fit.missingModelReason.map { "; the fit has no model, because \($0)" } ?? "")
    }

    func write(to json: JSONWriter) {
        json.object("fit") {
            json.string("id", fit?.id)
            json.bool("private", isPreviewOnly)
            json.string("note", text)
            json.object("statistics") {
                for case (let name, let value?) in (fit?.statistics ?? [:]).sorted(by: { $0.key < $1.key }) {
                    json.raw(name, value.text.utf8)
                }
            }
        }
    }
}
