// Where a schema registry is, and as whom it is asked.
import CCurl

package struct RegistryOptions: Sendable {
    /// Without a slash at its end.
    package let url: String
    package let username: String?
    package let password: String?
    /// A file with the authorities that may have signed its certificate; nil: the system's.
    package let certificates: String?

    package init(url: String, username: String? = nil, password: String? = nil, certificates: String? = nil) {
        self.url = String(url.reversed().drop { $0 == "/" }.reversed())
        (self.username, self.password, self.certificates) = (username, password, certificates)
    }

    /// True if whoever is on the way can read the password: nobody is to this machine itself.
    package var isOpen: Bool {
        guard password != nil, RegistryOptions.parts(url, [CURLUPART_SCHEME]) != ["https"] else { return false }
        let host = RegistryOptions.parts(url, [CURLUPART_HOST]).first.flatMap(\.self) ?? ""
        return host != "localhost" && host != "[::1]" && !host.hasPrefix("127.")
    }

    /// What is wrong with an address, as libcurl reads it; nil if nothing is. It is not repeated, for it may hold a password.
    package static func problem(_ url: String) -> String? {
        let found = parts(
            url, [CURLUPART_SCHEME, CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_QUERY, CURLUPART_FRAGMENT])
        guard let scheme = found[0], ["http", "https"].contains(scheme) else {
            return "is no address such as https://registry.example:8081"
        }
        if found[1] != nil || found[2] != nil { return "names a user: write username and password beside it" }
        if found[3] != nil || found[4] != nil { return "must end with its path: no '?' and no '#'" }
        return nil
    }

    /// Each nil if it is not there; all if `url` is no address.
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
