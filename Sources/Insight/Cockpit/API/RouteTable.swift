// The route table of the cockpit, rfmd's dashboard and query server. It drives dispatch, authorisation, and method and
// parameter validation.
//
// To add a route, add it here without `compatibility`, describe it in openapi.json, and state its role in
// Tests/CockpitTests/RouteTests.swift. `CockpitHealth` serves /metrics and /readyz before a request reaches this table.
import HTTPServer
import Reporting

extension Route {
    /// A request is handled by the first route that matches its path and method.
    static let table: [Route] = general + rights + people + settings

    private static let general: [Route] = [
        // The lookup comes first, because a checkout waits for it.
        Route(.get, "/v1/profiles/{id}", parameters: [], role: .viewer) {
            call throws(Problem) in
            try call.cockpit.profiles.response(call.id, call.principal, now: call.cockpit.options.now())
        },

        // Sessions.
        Route(.get, "/enter", parameters: ["token"], role: .anyone, only: .tcp, compatibility: .unchecked) {
            call throws(Problem) in try call.requireServer().authenticator.handleSignInLink(call.request)
        },
        Route(.post, "/v1/session", parameters: [], role: .anyone, compatibility: .unchecked) {
            call in call.signIn()
        },
        Route(.get, "/v1/session", parameters: [], role: .viewer, compatibility: .unchecked) {
            call in call.cockpit.session(call.principal, hasUsers: call.transport.hasUsers)
        },
        Route(.post, "/v1/session/end", parameters: [], role: .viewer, compatibility: .unchecked) {
            call in call.signOut()
        },

        // Administration, for the subcommands of `rfmd cockpit`.
        Route(.get, "/link", parameters: [], role: .administrator, only: .socket, compatibility: .unchecked) {
            call throws(Problem) in try call.createLink()
        },
        Route(.get, "/people", parameters: [], role: .administrator, only: .socket, compatibility: .unchecked) {
            call throws(Problem) in try call.requireServer().listUsers()
        },
        Route(.post, "/people", parameters: ["may"], role: .administrator, only: .socket, compatibility: .unchecked) {
            call throws(Problem) in try call.requireServer().changeUser(call.request)
        },
        Route(.post, "/people/confirm", parameters: ["id"], role: .administrator, only: .socket) {
            call throws(Problem) in try call.requireServer().confirmUser(call.id)
        },
        Route(.post, "/tokens/confirm", parameters: ["id"], role: .administrator, only: .socket) {
            call throws(Problem) in try call.requireServer().confirmToken(call.id)
        },
        Route(.get, "/tokens", parameters: [], role: .administrator, only: .socket) {
            call throws(Problem) in try call.manageTokens()
        },
        Route(.post, "/tokens", parameters: ["id", "role"], role: .administrator, only: .socket) {
            call throws(Problem) in try call.manageTokens()
        },
        Route(.delete, "/tokens", parameters: ["id"], role: .administrator, only: .socket) {
            call throws(Problem) in try call.manageTokens()
        },

        // Reports.
        Route(.get, "/v1/overview", parameters: ["period", "compare", "where"], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.overview(call.request, call.principal)
        },
        Route(.get, "/v1/tiers", parameters: ["period", "ladder", "where"], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.tiers(call.request)
        },
        Route(.get, "/v1/revenue", parameters: ["where"], role: .viewer) {
            call throws(Problem) in try call.cockpit.revenue(call.request)
        },
        Route(.get, "/v1/cohorts", parameters: ["where"], role: .viewer) {
            call throws(Problem) in try call.cockpit.cohorts(call.request)
        },
        Route(.get, "/v1/portraits", parameters: Parameters.portraits, role: .viewer) {
            call throws(Problem) in try call.cockpit.portraits(call.request, call.principal)
        },
        Route(.get, "/v1/trend", parameters: ["ladder", "days", "where"], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.trend(call.request)
        },
        Route(.get, "/v1/changes", parameters: Parameters.changes, role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.changes(call.request, call.principal)
        },
        Route(.get, "/v1/report", parameters: ["month", "lang", "as", "where", "filter_name"], role: .viewer) {
            call throws(Problem) in try call.cockpit.monthlyReport(call.request, call.principal)
        },

        // Customers.
        Route(.get, "/v1/customers", parameters: Parameters.customerPage, role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.customers(call.request, call.principal, .json)
        },
        Route(.get, "/v1/customers.csv", parameters: Parameters.customerFile, role: .editor, compatibility: .legacy) {
            call throws(Problem) in
            try call.cockpit.customers(call.request, call.principal, RowFormat(csv: call.request.parameters))
        },
        Route(.get, "/v1/customers.ndjson", parameters: Parameters.lines, role: .editor, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.customerLines(call.request, call.principal)
        },
        Route(.get, "/v1/customers.txt", parameters: Parameters.customers, role: .editor, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.customers(call.request, call.principal, .table)
        },
        Route(.get, "/v1/customers/{id}", parameters: ["as"], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.customer(call.id, call.request, call.principal)
        },
        // The id is a query parameter here because browsers remove `..` from a path.
        Route(.get, "/v1/customer", parameters: ["id", "as"], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.customer(call.id, call.request, call.principal)
        },
        Route(.post, "/v1/contacts", parameters: [], role: .editor) {
            call throws(Problem) in try call.cockpit.contacts(call.request)
        },
        Route(.get, "/v1/count", parameters: Parameters.count, role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.count(call.request, call.principal, isText: false)
        },
        Route(.get, "/v1/count.txt", parameters: Parameters.count, role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.count(call.request, call.principal, isText: true)
        },

        // Segments.
        Route(.get, "/v1/segments", parameters: [], role: .viewer) {
            call throws(Problem) in try call.cockpit.listSegments()
        },
        Route(.post, "/v1/segments", parameters: ["name", "where", "id"], role: .editor) {
            call throws(Problem) in try call.cockpit.saveSegment(call.request, call.principal)
        },
        Route(.delete, "/v1/segments", parameters: ["id"], role: .editor) {
            call throws(Problem) in try call.cockpit.replaceSegment(call.id, with: nil, call.principal)
        },

        // Follow-ups.
        Route(.get, "/v1/follow-up", parameters: Parameters.followUpPage, role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.followUp(call.request, call.principal, .json)
        },
        Route(.get, "/v1/follow-up.csv", parameters: Parameters.followUpFile, role: .editor, compatibility: .legacy) {
            call throws(Problem) in
            try call.cockpit.followUp(call.request, call.principal, RowFormat(csv: call.request.parameters))
        },
        Route(.get, "/v1/follow-up.txt", parameters: Parameters.followUps, role: .editor, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.followUp(call.request, call.principal, .table)
        },
        Route(.post, "/v1/follow-up", parameters: ["id"], role: .editor, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.setFollowUpMark(call.id, call.request, call.principal)
        },
        Route(.get, "/v1/calls", parameters: ["id"], role: .viewer) {
            call throws(Problem) in try call.cockpit.calls(of: call.id, call.principal)
        },
        Route(.post, "/v1/calls", parameters: ["id", "replaces", "keep_call_back"], role: .editor) {
            call throws(Problem) in try call.cockpit.addCall(to: call.id, call.request, call.principal)
        },
        Route(
            .delete, "/v1/calls", parameters: ["id", "at", "keep_note", "keep_outcome", "keep_call_back"], role: .editor
        ) {
            call throws(Problem) in try call.cockpit.deleteCall(of: call.id, call.request, call.principal)
        },
        Route(.post, "/v1/follow-up/{id}", parameters: [], role: .editor, compatibility: .legacyParametersOr404) {
            call throws(Problem) in try call.cockpit.setFollowUpMark(call.id, call.request, call.principal)
        },

        // Campaigns.
        Route(.get, "/v1/campaigns", parameters: ["name", "where"], role: .viewer) {
            call throws(Problem) in try call.cockpit.listCampaigns(call.request)
        },
        Route(.post, "/v1/campaigns", parameters: Parameters.oneOffCampaign, role: .editor) {
            call throws(Problem) in try call.cockpit.createOneOffCampaign(call.request, call.principal)
        },
        Route(.get, "/v1/campaigns/{id}/recipients", parameters: ["excel", "columns"], role: .editor) {
            call throws(Problem) in try call.cockpit.exportRecipients(of: call.id, call.request, call.principal)
        },
        Route(.post, "/v1/campaigns/{id}/recipients", parameters: Parameters.campaignSettings, role: .editor) {
            call throws(Problem) in try call.cockpit.addRecipients(to: call.id, call.request)
        },
        Route(.delete, "/v1/campaigns/{id}", parameters: [], role: .editor) {
            call throws(Problem) in try call.cockpit.deleteCampaign(call.id)
        },

        // Rules. The POST routes only compute a preview and change nothing.
        Route(.get, "/v1/rules", parameters: [], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.rules()
        },
        Route(.post, "/v1/rules/preview", parameters: [], role: .viewer, compatibility: .legacyParametersOnly) {
            call throws(Problem) in try call.cockpit.preview(call.request)
        },
        Route(.post, "/v1/whatif", parameters: ["as"], role: .viewer, compatibility: .legacyParametersOnly) {
            call throws(Problem) in try call.cockpit.whatIf(call.request)
        },
        Route(.get, "/v1/playbooks/reach", parameters: [], role: .viewer) {
            call throws(Problem) in try call.cockpit.playbookReach()
        },
        Route(.post, "/v1/fit", parameters: ["horizon", "rules", "as"], role: .viewer) {
            call throws(Problem) in try call.cockpit.fit(call.request)
        },
        Route(.get, "/v1/backtest", parameters: ["cut", "horizon", "as"], role: .viewer) {
            call throws(Problem) in try call.cockpit.backtest(call.request)
        },
        Route(.post, "/v1/backtest", parameters: ["cut", "horizon", "as"], role: .viewer) {
            call throws(Problem) in try call.cockpit.backtest(call.request)
        },
        Route(.get, "/v1/suggest", parameters: ["cut", "horizon", "as"], role: .viewer) {
            call throws(Problem) in try call.cockpit.suggest(call.request)
        },
        Route(.post, "/v1/suggest", parameters: ["cut", "horizon", "as"], role: .viewer) {
            call throws(Problem) in try call.cockpit.suggest(call.request)
        },

        // Edits. The handler requires a manager for everything but a pause.
        Route(.get, "/v1/edits", parameters: ["before"], role: .viewer) {
            call throws(Problem) in try call.cockpit.listEdits(call.request)
        },
        Route(.post, "/v1/edits/preview", parameters: [], role: .viewer) {
            call throws(Problem) in try call.cockpit.previewEdits(call.request)
        },
        Route(.post, "/v1/edits/test", parameters: [], role: .manager) {
            call throws(Problem) in try call.cockpit.sendSamples(call.request)
        },
        Route(.post, "/v1/edits", parameters: [], role: .editor) {
            call throws(Problem) in try call.cockpit.applyEdits(call.request, call.principal)
        },

        // Uploads.
        Route(.get, "/v1/uploads", parameters: [], role: .manager) {
            call throws(Problem) in try call.uploads().list()
        },
        Route(.post, "/v1/uploads", parameters: [], role: .manager) {
            call throws(Problem) in try call.uploads().create()
        },
        Route(.post, "/v1/uploads/{id}/bytes", parameters: ["file", "offset"], role: .manager) {
            call throws(Problem) in try call.uploads().write()
        },
        Route(.post, "/v1/uploads/{id}/read", parameters: ["conflicts"], role: .manager) {
            call throws(Problem) in try call.uploads().read()
        },
        Route(.post, "/v1/uploads/{id}/confirm", parameters: ["reading"], role: .manager) {
            call throws(Problem) in try call.uploads().confirm()
        },
        Route(.post, "/v1/uploads/{id}/undo", parameters: [], role: .manager) {
            call throws(Problem) in try call.uploads().undo()
        },
        Route(.get, "/v1/uploads/{id}", parameters: [], role: .manager) {
            call throws(Problem) in try call.uploads().get()
        },
        Route(.delete, "/v1/uploads/{id}", parameters: [], role: .manager) {
            call throws(Problem) in try call.uploads().cancel()
        },

        // Status and metadata.
        Route(.get, "/v1/operations", parameters: [], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.operations()
        },
        Route(.get, "/v1/names", parameters: [], role: .viewer, compatibility: .legacy) {
            call throws(Problem) in try call.cockpit.names()
        },
        Route(.get, "/v1/status", parameters: [], role: .viewer, compatibility: .legacy) {
            call in call.cockpit.status()
        },
        Route(.get, "/v1/openapi.json", parameters: [], role: .viewer, compatibility: .legacy) {
            call in call.cockpit.apiDescription()
        },
    ]

    /// Handles unmatched TCP requests outside /v1/ by serving the page's files. These need no session, because they
    /// contain no customer data and a browser needs them to show the sign-in form.
    static let pageFile = Route(.get, "/{id}", parameters: [], role: .anyone, only: .tcp, compatibility: .unchecked) {
        call in PageFiles.response(call.request)
    }

    /// Handles all other unmatched requests. Authentication comes first, so a client without a session gets a 401 even
    /// for a path that does not exist.
    static let notFound = Route(.get, "/{id}", parameters: [], role: .viewer, compatibility: .legacy) {
        call throws(Problem) in throw Problem.unknownPath(call.request.path)
    }
}

/// The parameter lists that several routes share, or that are too long for the table.
enum Parameters {
    static let filter: [String] = [
        "where", "q", "contactable", "moved", "on", "from", "to", "restated", "ordered", "min_orders", "first_ordered",
        "split",
    ]
    static let portraits: [String] = filter + ["days", "ladder", "dimension", "region", "period", "compare"]
    static let count: [String] = filter + ["sum"]
    static let customers: [String] = filter + ["sort", "limit"]
    static let customerPage: [String] = customers + ["sum", "page"]
    static let customerFile: [String] = customers + ["excel"]
    static let lines: [String] = customers + ["offsets", "end"]
    static let followUps: [String] = ["where", "list", "reason", "due", "sort", "limit"]
    static let followUpFile: [String] = followUps + ["excel"]
    static let followUpPage: [String] = followUps + ["page"]
    static let campaignSettings: [String] = ["days", "margin", "cost", "cost_per_order"]
    static let oneOffCampaign: [String] =
        filter + campaignSettings + ["name", "holdout", "list", "reason", "due", "preview"]
    static let changes: [String] = ["customer", "ladder", "warning", "from", "to", "limit", "where"]
}
