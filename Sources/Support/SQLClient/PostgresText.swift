// Reads PostgreSQL's URLs, and quotes its identifiers.
import CPostgres
import Glibc

package enum PostgresText {
    /// libpq's own message is not passed on, because it quotes the URL with its password.
    package static func problem(withURL url: String) -> String? {
        let options = PQconninfoParse(url, nil)
        defer { PQconninfoFree(options) }
        if options != nil && url.wholeMatch(of: /postgres(ql)?:\/\/([^@\/]*@)?[^@]*/) != nil { return nil }
        return
            "expected a URL such as postgresql://USER:PASSWORD@HOST/DATABASE, with special characters percent-encoded, "
            + "and without other programs' parameters, such as schema or pgbouncer"
    }

    /// Returns the options that make `verify-full` trust the system's authorities, unless the user has named others.
    /// libpq would look only in the home folder, and before version 16 it takes `sslrootcert=system` for a file's name.
    static func systemAuthorities(for url: String) -> [(key: String, value: String)] {
        func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
        func setting(_ keyword: String) -> String? {
            values(in: url) { String(cString: $0.keyword) == keyword }.first ?? variable("PG\(keyword.uppercased())")
        }
        let hasOwnFile = access("\(variable("HOME") ?? "")/.postgresql/root.crt", F_OK) == 0
        let authority = setting("sslrootcert")
        guard authority == "system" || authority == nil && setting("sslmode") == "verify-full" && !hasOwnFile else {
            return []
        }
        let bundle = variable("SSL_CERT_FILE") ?? "/etc/ssl/certs/ca-certificates.crt"
        return [("sslmode", "verify-full"), ("sslrootcert", bundle)]
    }

    /// Returns the decoded values of the options that libpq marks as secret.
    package static func passwords(in url: String) -> [String] {
        values(in: url) { String(cString: $0.dispchar) == "*" }
    }

    private static func values(in url: String, where isWanted: (PQconninfoOption) -> Bool) -> [String] {
        guard let options = PQconninfoParse(url, nil) else { return [] }
        defer { PQconninfoFree(options) }
        return sequence(first: options) { $0 + 1 }.prefix { $0.pointee.keyword != nil }
            .filter { isWanted($0.pointee) }
            .compactMap { $0.pointee.val.map { String(cString: $0) } }
    }

    package static func quoted(_ name: some StringProtocol) -> String {
        "\"" + name.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }
}
