// The URL and credentials of a schema registry.
import CCurl

package struct RegistryOptions: Sendable {
    /// The base URL, without a trailing slash.
    package let url: String
    package let username: String?
    package let password: String?
    /// The path of the CA bundle that verifies the registry's certificate. Nil means the system's bundle.
    package let certificates: String?
    /// Takes the place of the password. It returns the present token, or nil while there is no valid one.
    package var token: (@Sendable () -> String?)?

    package init(url: String, username: String? = nil, password: String? = nil, certificates: String? = nil) {
        self.url = String(url.reversed().drop { $0 == "/" }.reversed())
        (self.username, self.password, self.certificates) = (username, password, certificates)
    }

    /// True if the password or the token would cross the network unencrypted. Connections to localhost do not count.
    package var exposesPassword: Bool {
        guard password != nil || token != nil, RegistryOptions.parts(url, [CURLUPART_SCHEME]) != ["https"] else {
            return false
        }
        let host = RegistryOptions.parts(url, [CURLUPART_HOST]).first.flatMap(\.self) ?? ""
        return !RegistryOptions.isLoopback(host)
    }

    /// Returns true for `localhost` and for loopback addresses in libcurl's canonical form. A name such as
    /// `127.example.com` may resolve to any machine.
    private static func isLoopback(_ host: String) -> Bool {
        if host.lowercased() == "localhost" || host == "[::1]" { return true }
        let octets = host.split(separator: ".", omittingEmptySubsequences: false).map { String($0) }
        return octets.count == 4 && octets[0] == "127" && octets.allSatisfy { UInt8($0)?.description == $0 }
    }

    /// Validates a URL with libcurl's parser. Returns an error message, or nil if the URL is valid. The message omits
    /// the URL, which may contain a password.
    package static func problem(_ url: String) -> String? {
        let found = parts(
            url, [CURLUPART_SCHEME, CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_QUERY, CURLUPART_FRAGMENT])
        guard let scheme = found[0], ["http", "https"].contains(scheme) else {
            return "is not a URL such as https://registry.example:8081"
        }
        if found[1] != nil || found[2] != nil {
            return "must not contain credentials: set username and password separately"
        }
        if found[3] != nil || found[4] != nil { return "must not contain a query ('?') or a fragment ('#')" }
        return nil
    }

    /// Returns the requested parts of a URL. A missing part is nil, and all parts are nil if the URL is invalid.
    private static func parts(_ url: String, _ names: [CURLUPart]) -> [String?] {
        let address = curl_url()
        defer { curl_url_cleanup(address) }
        guard curl_url_set(address, CURLUPART_URL, url, 0) == CURLUE_OK else { return names.map { _ in nil } }
        return names.map { name in
            var text: UnsafeMutablePointer<CChar>?
            guard curl_url_get(address, name, &text, 0) == CURLUE_OK, let text else { return nil }
            defer { curl_free(text) }
            return String(cString: text)
        }
    }
}
