// Explains why a request's Host or Origin header was refused, and what the operator can do about it.
import HTTPServer
import Reporting

enum AddressRefusal {
    case host(name: String, acceptsIPAddresses: Bool)
    case origin(String?, host: String)

    /// Anybody can send these headers, so a message repeats no more than a host name can hold.
    private static func quoted(_ header: String) -> String {
        "'" + String(decoding: header.utf8.prefix(255), as: UTF8.self) + "'"
    }

    var advice: String {
        switch self {
        case .host(let name, let acceptsIPAddresses):
            if acceptsIPAddresses { return "replace \(Self.quoted(name)) in the link with this server's IP address" }
            return "to reach this server as \(Self.quoted(name)), add that name to cockpit.names and restart rfmd"
        case .origin(let origin, let host):
            guard let origin else { return "the request has no Origin header: send one, or use a bearer token" }
            return "Origin \(Self.quoted(origin)) does not match Host \(Self.quoted(host)). "
                + "A proxy must pass on the browser's Host with its port. In nginx: proxy_set_header Host $http_host;"
        }
    }

    func response(to request: HTTPRequest) -> HTTPResponse {
        guard case .host(let name, let acceptsIPAddresses) = self else {
            let title = "a \(request.method) request must send this server's own address in its Origin header"
            return Problem(403, title, advice, extraMembers: { $0.string("refused_header", "origin") }).response
        }
        guard request.headers["accept"]?.hasPrefix("text/html") == true else {
            return Problem(421, "unknown host name", advice, extraMembers: { $0.string("refused_header", "host") })
                .response
        }
        // The page and its catalogues cannot load under this name, so a browser gets both languages as plain text.
        let chineseAdvice =
            acceptsIPAddresses
            ? "请把链接中的 \(Self.quoted(name)) 换成这台服务器的 IP 地址"
            : "请管理员把 \(Self.quoted(name)) 加入 cockpit.names，然后重启 rfmd"
        return HTTPResponse(421, "Unknown host name: \(advice).\n\n未知的主机名：\(chineseAdvice)。\n")
    }
}
