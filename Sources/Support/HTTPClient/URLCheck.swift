// Checks a URL without resolving its host. It uses libcurl's parser, and so sees the same host as a request would.
import CCurl

enum URLCheck {
    case accepted(isEncrypted: Bool)
    /// The reason for the refusal, which never includes any part of the URL.
    case refused(String)

    init(_ url: String) {
        let start = url.prefix(8).lowercased()
        let isEncrypted = start == "https://"
        guard isEncrypted || start.hasPrefix("http://") else {
            self = .refused("the URL must start with https:// or http://")
            return
        }
        guard url.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            self = .refused("the URL contains a space or a control character; remove or percent-encode it")
            return
        }
        guard let parser = curl_url() else { preconditionFailure("out of memory") }
        defer { curl_url_cleanup(parser) }
        var host: UnsafeMutablePointer<CChar>?
        defer { curl_free(host) }
        var code = curl_url_set(parser, CURLUPART_URL, url, 0)
        if code == CURLUE_OK { code = curl_url_get(parser, CURLUPART_HOST, &host, 0) }
        guard code == CURLUE_OK, let host else {
            self = .refused("the URL is not valid: \(String(cString: curl_url_strerror(code)))")
            return
        }
        // Behind a proxy, this is the only check of the receiver's address.
        var literal = String(cString: host).filter { $0 != "[" && $0 != "]" }
        if literal.last == "." { literal.removeLast() }
        let problem = AddressCheck.address(literal).flatMap { AddressCheck.problem(with: $0, isEncrypted: isEncrypted) }
        self = problem.map { .refused($0) } ?? .accepted(isEncrypted: isEncrypted)
    }
}
