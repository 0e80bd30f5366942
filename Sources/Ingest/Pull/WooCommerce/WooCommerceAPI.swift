// Sends authenticated GET requests to a shop's REST API, and keeps track of the shop's clock. Hosts differ in the form of
// the address and in the authentication that they accept, so it finds both by trying. It follows no redirect.
import Codec
import HTTPClient
import Intake
import Model
import Threads
import Webhooks

package final class WooCommerceAPI {
    /// What the setup learns about a shop.
    package struct Overview {
        package var orderCount: Int?
        package var newestOrders: [[UInt8]]
        package var currency: String?
        package var zone: String?
        /// The statuses that orders have, if the shop reports them.
        package var statuses: [String]
    }

    typealias Query = [String: String]

    /// The forms of a route's address, in the order in which they are tried.
    private enum Form: CaseIterable {
        case permalink
        /// With plain permalinks, WordPress needs the route as a parameter.
        case permalinkAndParameter
        /// The web server may then also pass no other path to WordPress.
        case script
    }

    private enum Login: Equatable {
        /// Basic authentication sends the secret itself, and so needs https.
        case secret
        /// OAuth 1.0a. WooCommerce checks the signature against its home address, with the scheme that PHP sees.
        case signature(home: String)
    }

    package static let expectation = "expected the shop's address, such as https://shop.example"

    let url: String
    /// Makes one request. Tests replace it.
    var transport: (WebPool.Request) -> WebPool.Outcome
    private let key: Secret
    private let secret: Secret
    private var login: Login
    /// Nil until a form has reached the API.
    private var form: Form?
    private var hasResponded = false
    /// The shop's time less the monotonic time, as of the latest `Date` header.
    private var clockOffset: Int64?

    /// `url` is a result of `address`.
    package init(
        url: String, key: Secret, secret: Secret, certificates: String?, requiresPublicAddress: Bool = false,
        cancellation: Cancellation = Cancellation()
    ) {
        (self.url, self.key, self.secret) = (url, key, secret)
        login = url.hasPrefix("https://") ? .secret : .signature(home: url)
        var options = WebPool.Options()
        options.timeoutMilliseconds = 60_000
        options.maxResponseBytes = 64 << 20
        options.acceptsCompression = true
        options.certificates = certificates
        options.requiresPublicAddress = requiresPublicAddress
        options.keptHeaders = ["Content-Type", "Date", "Location", "X-WP-Total"]
        let pool = WebPool(options)
        transport = { request in
            pool.start(request, tag: 0)
            while !cancellation.isRequested { if let ended = pool.poll(100).first { return ended.outcome } }
            return .notSent("it was cancelled")
        }
    }

    /// Returns the address in its stored form, or nil if it is none. Any page of WordPress's admin area will do.
    package static func address(_ text: String) -> String? {
        let form = /([A-Za-z]+:\/\/[^\/@?#]+)([^@?#]*?)\/*(?:\/wp-(?:admin|json)(?:\/.*)?)?/
        guard WebPool.problem(withURL: text) == nil, let match = text.wholeMatch(of: form) else { return nil }
        return match.1.lowercased() + match.2
    }

    /// Only the request for the orders can fail it.
    package func overview() throws(PullFailure) -> Overview {
        let page = try PageReader(self).page(of: PageReader.newestFirst, at: 0)
        let currency = try? get("/wc/v3/data/currencies/current")
        let totals = try? get("/wc/v3/reports/orders/totals")
        let statuses = totals?.readJSON { list in
            list.children.filter { $0.member("total")?.integer ?? 0 > 0 }.compactMap { $0.string("slug") }
        }
        return Overview(
            orderCount: page.total, newestOrders: page.orders.map(\.value), currency: currency?.text("code"),
            zone: siteSetting("timezone_string"), statuses: statuses ?? [])
    }

    func now() throws(PullFailure) -> Int64 {
        // Any response has the time. An error may concern only this order, and the next request deals with it.
        if !hasResponded { _ = try get("/wc/v3/orders", ["per_page": "1", "_fields": "id"]) }
        return shopTime
    }

    var shopTime: Int64 { clockOffset.map { $0 + TrustedClock.monotonic() } ?? TrustedClock.systemClocks().real }

    func orders(_ query: Query) throws(PullFailure) -> (orders: [PulledOrder], total: Int?) {
        let response = try get("/wc/v3/orders", query)
        let items = response.readJSON { $0.isArray ? $0.children.map(PulledOrder.init(wooCommerce:)) : nil }
        guard response.status == 200, let items, items.allSatisfy({ $0 != nil }) else {
            throw PullFailure(response, fromShop: url)
        }
        return (items.compactMap(\.self), response.total)
    }

    /// Returns nil if the shop says that the order does not exist.
    func order(_ id: String) throws(PullFailure) -> PulledOrder? {
        let response = try get("/wc/v3/orders/\(id.percentEncoded)")
        // A shop whose WooCommerce is switched off answers 404 too, but with another code.
        if response.status == 404 && response.errorCode == "woocommerce_rest_shop_order_invalid_id" { return nil }
        guard response.status == 200, let order = response.readJSON(PulledOrder.init(wooCommerce:)), order.id == id
        else { throw PullFailure(response, fromShop: url) }
        return order
    }

    /// WordPress's index needs no authentication.
    private func siteSetting(_ name: StaticString) -> String? {
        try? send("/", ["_fields": "\(name)"], form ?? .permalink, login: nil).text(name)
    }

    // MARK: Finding a way in

    private func get(_ route: String, _ query: Query = [:]) throws(PullFailure) -> WebPool.Response {
        // A signed request has the key in its address, so a secret in that place would reach the shop's access log.
        if key.revealed().hasPrefix("cs_") || secret.revealed().hasPrefix("ck_") {
            throw PullFailure(
                "the consumer key and secret are mixed up", remedy: "give ck_… as the key, and cs_… as the secret")
        }
        let response = try sendInAnyForm(route, query)
        guard response.isRefusal else { return response }
        // A host may strip the Authorization header, and a token plugin refuses it. A signature may have failed for its
        // time, which is now the shop's.
        let signed = if case .signature = login { login } else { Login.signature(home: url) }
        if let accepted = retry(route, query, as: signed) { return accepted }
        let home = (siteSetting("home").flatMap(Self.address) ?? url).drop { $0 != ":" }
        for other in ["http", "https"].map({ Login.signature(home: $0 + home) }) where other != signed {
            if let accepted = retry(route, query, as: other) { return accepted }
        }
        return response
    }

    private func sendInAnyForm(_ route: String, _ query: Query) throws(PullFailure) -> WebPool.Response {
        if let form { return try send(route, query, form, login: login) }
        var first: WebPool.Response?
        for candidate in Form.allCases {
            let response = try send(route, query, candidate, login: login)
            if response.isJSON {
                form = candidate
                return response
            }
            first = first ?? response
            // Plain permalinks give the home page, a redirect or the web server's 404.
            guard response.status < 400 || response.status == 404 else { return response }
        }
        guard let first else { preconditionFailure("there is no form") }
        return first
    }

    /// Returns nil if this login is refused too.
    private func retry(_ route: String, _ query: Query, as other: Login) -> WebPool.Response? {
        guard let response = try? send(route, query, form ?? .permalink, login: other), !response.isRefusal else {
            return nil
        }
        if response.isJSON { login = other }
        return response
    }

    // MARK: Requests

    private func send(_ route: String, _ query: Query, _ form: Form, login: Login?) throws(PullFailure)
        -> WebPool.Response
    {
        let address = url + (form == .script ? "/index.php" : "/wp-json\(route)")
        let random = String(UInt64.random(in: 0...UInt64.max), radix: 16)
        var query = query
        if form != .permalink { query["rest_route"] = route }
        // This parameter keeps caches from answering. WooCommerce reads a key only if the address contains "wp-json/wc/".
        query["_"] = form == .script ? "wp-json/wc/\(random)" : random
        // WordPress hides PHP's notices from a client that asks for JSON.
        var headers = [(name: "Accept", value: "application/json")]
        switch login {
        case .secret:
            headers.append(("Authorization", "Basic " + Base64.encode("\(key.revealed()):\(secret.revealed())".utf8)))
        case .signature(let home):
            query["oauth_consumer_key"] = key.revealed()
            query["oauth_nonce"] = random
            query["oauth_signature_method"] = "HMAC-SHA256"
            query["oauth_timestamp"] = String(shopTime / 1_000)
            query["oauth_signature"] = signature(of: Self.address(address, below: home), query)
        case nil: break
        }
        let target = "\(address)?\(Self.encoded(query).replacing("%2F", with: "/"))"
        var request = WebPool.Request(url: target, headers: headers, body: [])
        request.method = "GET"
        return try response(to: request)
    }

    private func response(to request: WebPool.Request) throws(PullFailure) -> WebPool.Response {
        switch transport(request) {
        case .response(let response):
            hasResponded = true
            if let date = response.date { clockOffset = date - TrustedClock.monotonic() }
            return response.withoutStrayOutput
        case .notSent(let text), .forbidden(let text): throw PullFailure(noResponse: text, wasSent: false)
        case .unanswered(let text): throw PullFailure(noResponse: text, wasSent: true)
        case .notPublic: throw .addressNotPublic
        }
    }

    /// Returns a request's address as WooCommerce rebuilds it: its home, and the part of the path that follows the home's.
    private static func address(_ requested: String, below home: String) -> String {
        func path(_ url: String) -> Substring { url.trimmingPrefix(/[a-z]+:\/\/[^\/]*/) }
        return home + "/" + path(requested).trimmingPrefix(path(home) + "/").trimmingPrefix("/")
    }

    func signature(of address: String, _ query: Query) -> String {
        let message = "GET&\(address.percentEncoded)&\(Self.encoded(query).percentEncoded)"
        return Base64.encode(Signing.hmacSHA256(key: Array("\(secret.revealed())&".utf8), Array(message.utf8)))
    }

    private static func encoded(_ query: Query) -> String {
        query.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.percentEncoded)" }.joined(separator: "&")
    }
}
