// The files of the page, which are part of the program: nothing is loaded from elsewhere.
import HTTPServer

enum PageFiles {
    private static let files: [String: [UInt8]] = [
        "api.js": PackageResources.api_js,
        "changes.js": PackageResources.changes_js,
        "charts.js": PackageResources.charts_js,
        "cockpit.css": PackageResources.cockpit_css,
        "customer.js": PackageResources.customer_js,
        "customers.js": PackageResources.customers_js,
        "en.json": PackageResources.en_json,
        "entry.js": PackageResources.entry_js,
        "figures.css": PackageResources.figures_css,
        "follow-up.js": PackageResources.follow_up_js,
        "icon.svg": PackageResources.icon_svg,
        "index.html": PackageResources.index_html,
        "main.js": PackageResources.main_js,
        "meaning.js": PackageResources.meaning_js,
        "operations.js": PackageResources.operations_js,
        "overview.js": PackageResources.overview_js,
        "rules.js": PackageResources.rules_js,
        "states.js": PackageResources.states_js,
        "tiers.js": PackageResources.tiers_js,
        "ui.js": PackageResources.ui_js,
        "why.js": PackageResources.why_js,
        "zh-CN.json": PackageResources.zh_CN_json,
    ]

    private static let types = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "json": "application/json", "svg": "image/svg+xml",
    ]

    private static let headers = [
        (
            name: "Content-Security-Policy",
            value: "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"
        ),
        (name: "Referrer-Policy", value: "no-referrer"), (name: "Cache-Control", value: "no-cache"),
    ]

    static func answer(_ question: HTTPRequest) -> HTTPResponse {
        let name = question.path == "/" ? "index.html" : String(question.path.dropFirst())
        let ending = name.split(separator: ".").last.map { String($0) } ?? ""
        guard let file = files[name], let type = types[ending] else {
            return HTTPResponse(404, "there is no \(question.path)\n", headers: headers)
        }
        return HTTPResponse(200, .whole(file), type: type, headers: headers)
    }
}
