// HTTP handlers for the running rules, and for previews of what other rules would change.
import Analysis
import Codec
import HTTPServer
import History
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    func rules() throws(Problem) -> HTTPResponse {
        let aggregates = try aggregatesCache.current()
        let display = try displayFit()
        let version = try fitter.shards.activeRules().version
        let report = RulesReport(aggregates: aggregates, version: version, tagCounts: shards.tagCounts())
        let history = history
        let versions = try readHistory { () throws(DatabaseFailure) in try history?.store.versions() ?? [] }
        return json { json in
            aggregates.metadata.write(to: json)
            display.write(to: json)
            report.write(versions, refits: shards.changes(among: versions.map(\.name)).refits, to: json)
        }
    }

    /// Previews a draft from the Rules view, which replaces the conditions of some of the running rules.
    func preview(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let active = try fitter.shards.activeRules()
        let draft = try RuleDraft(request.body, of: active.version)
        var (rules, fit): (Ruleset, PreviewFit?) = (try draft.rules(), nil)
        if let state = try? editState(), let new = try newFit(for: (draft.version, rules), state)?.fit {
            // Applying the draft would publish this fit.
            (rules, fit) = (draft.version.ruleset(with: new), PreviewFit(fit: new, isPreviewOnly: true))
        } else if active.version.fit != nil || !active.rules.needsFit {
            // Rules that wait for their first fit are previewed without one. Its moves would drown out the draft's.
            (rules, fit) = try fitted((draft.version, rules))
        }
        var search = WhatIfSearch(rules, isDisconnected: request.isDisconnected)
        let metadata = try search.run(shards)
        return json { json in
            metadata.write(to: json)
            search.write(to: json, includesConditions: true, usesActiveModel: fit?.isPreviewOnly == false)
            fit?.write(to: json)
            json.string("configuration", draft.configuration)
        }
    }

    /// Previews a whole configuration, which a command has sent.
    func whatIf(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let candidate = try candidate(request)
        // `rfmd fit` sends the rules together with the fit that it is about to publish.
        var (rules, fit): (Ruleset, PreviewFit?) = (candidate.rules, nil)
        if rules.fit == nil { (rules, fit) = try fitted(candidate) }
        var search = WhatIfSearch(
            rules, currency: candidate.version.money.currency, isDisconnected: request.isDisconnected)
        let metadata = try search.run(shards)
        let reach = try reach(of: candidate.version.with(rules.fit))
        if request.parameters["as"] == "text" {
            return HTTPResponse(200, (fit.map { $0.text + "\n" } ?? "") + search.text() + (reach?.text ?? ""))
        }
        return json { json in
            metadata.write(to: json)
            search.write(to: json)
            if let reach { json.raw("reach", reach.json) }
            fit?.write(to: json)
        }
    }
}
