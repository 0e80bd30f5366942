// Serves the web page of rfmd's dashboard from files that are embedded in the executable. The page loads nothing from
// other hosts.
import Assets
import HTTPServer

enum PageFiles {
    private static let contentTypes = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "json": "application/json", "svg": "image/svg+xml", "png": "image/png",
    ]

    static let headers = [
        (
            name: "Content-Security-Policy",
            value: "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"
        ),
        (name: "Referrer-Policy", value: "no-referrer"), (name: "Cache-Control", value: "no-cache"),
    ]

    static func contentType(of name: String) -> String? {
        let suffix = name.split(separator: ".").last.map { String($0) } ?? ""
        return contentTypes[suffix]
    }

    static func response(_ request: HTTPRequest) -> HTTPResponse {
        if ManualFiles.handles(request.path) { return ManualFiles.installed.response(to: request.path) }
        let name = request.path == "/" ? "index.html" : String(request.path.dropFirst())
        guard let file = Assets.file("Page/\(name)"), let type = contentType(of: name) else {
            return HTTPResponse(404, "not found: \(request.path)\n", headers: headers)
        }
        return HTTPResponse(200, .whole(file), type: type, headers: headers)
    }
}
