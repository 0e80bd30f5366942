// Fetches a token from an OIDC issuer with the client credentials grant (RFC 6749, section 4.4). It makes the same request
// as librdkafka, so that an issuer which has accepted that one accepts this too.
import HTTPClient
import Intake
import Model
import Threads

package struct TokenIssuer: TokenSource {
    private let url: String
    private let body: String
    private var options = WebClient.Options(maxResponseBytes: Limits.secretBytes)

    package let title = "the OIDC issuer"
    package let longestPause = Int64.max
    package var settings: [String] {
        [url, body] + [options.username, options.password, options.certificates].map { $0 ?? "" }
    }

    /// The authorities in the file `certificates` are trusted beside the system's.
    package init(url: String, client: String, secret: String, scope: String, certificates: String?) {
        self.url = url
        // Like librdkafka, this does not encode the scope. People have therefore encoded it themselves.
        body = "grant_type=client_credentials" + (scope.isEmpty ? "" : "&scope=\(scope)")
        (options.username, options.password, options.certificates) = (client, secret, certificates)
        (options.headers, options.usesProxyVariables) = (["Accept: application/json"], true)
        options.timeoutMilliseconds = 20_000
    }

    package func fetch() throws(TextFailure) -> BearerToken {
        let askedAt = TrustedClock.systemClocks().real
        let response = try WebClient.response(to: url, post: Array(body.utf8), options, clock: TrustedClock.monotonic)
        guard response.status == 200 else {
            // Only a standard code such as `invalid_client` is shown, because a description may repeat the request.
            let code = Document.reading(response.body) { $0.member("error")?.text?.wholeMatch(of: /[a-z_]{1,40}/)?.0 }
            throw TextFailure(text: "it has answered HTTP \(response.status)" + (code?.map { " (\($0))" } ?? ""))
        }
        return try BearerToken(parsing: String(decoding: response.body, as: UTF8.self), issuedAt: askedAt)
    }
}
