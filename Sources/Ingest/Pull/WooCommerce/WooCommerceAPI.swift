// Sends authenticated GET requests to a shop's REST API, and keeps track of the shop's clock. It follows no redirect.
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
    }

    typealias Query = [String: String]

    package static let expectation = "expected the shop's address, such as https://shop.example"

    let url: String
    /// Makes one request. Tests replace it.
    var transport: (WebPool.Request) -> WebPool.Outcome
    private let key: Secret
    private let secret: Secret
    /// Whether requests use OAuth 1.0a. Basic authentication sends the secret itself, and so needs https.
    private var signsRequests: Bool
    private var hasResponded = false
    /// The shop's time less the monotonic time, as of the latest `Date` header.
    private var clockOffset: Int64?

    /// `url` is a result of `address`.
    package init(
        url: String, key: Secret, secret: Secret, certificates: String?, cancellation: Cancellation = Cancellation()
    ) {
        (self.url, self.key, self.secret) = (url, key, secret)
        signsRequests = !url.hasPrefix("https://")
        var options = WebPool.Options()
        options.timeoutMilliseconds = 60_000
        options.maxResponseBytes = 64 << 20
        options.certificates = certificates
        options.keptHeaders = ["Date", "Location", "X-WP-Total"]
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
        let page = try orders(["per_page": String(OrderPaging.pageSize)])
        let currency = try? get("/wc/v3/data/currencies/current")
        let site = try? send("\(url)/wp-json/", ["_fields": "timezone_string"])
        func text(_ name: StaticString, of response: WebPool.Response?) -> String? {
            let text = response?.readJSON { $0.string(name) }
            return response?.status == 200 && text?.isEmpty == false ? text : nil
        }
        return Overview(
            orderCount: page.total, newestOrders: page.orders.map(\.value), currency: text("code", of: currency),
            zone: text("timezone_string", of: site))
    }

    func now() throws(PullFailure) -> Int64 {
        if !hasResponded { _ = try orders(["per_page": "1", "_fields": "id"]) }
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

    // MARK: Requests

    func get(_ path: String, _ query: Query = [:]) throws(PullFailure) -> WebPool.Response {
        // A signed request has the key in its address, so a secret in that place would reach the shop's access log.
        if key.revealed().hasPrefix("cs_") || secret.revealed().hasPrefix("ck_") {
            throw PullFailure(
                "the consumer key and secret are mixed up", remedy: "give ck_… as the key, and cs_… as the secret")
        }
        let address = "\(url)/wp-json\(path)"
        let first = signsRequests ? try sendSigned(address, query) : try sendWithSecret(address, query)
        // Some hosts strip the Authorization header. A signature may have failed for its time, which is now the shop's.
        guard first.status == 401, let second = try? sendSigned(address, query), second.status != 401 else {
            return first
        }
        if second.status == 200 { signsRequests = true }
        return second
    }

    private func sendWithSecret(_ address: String, _ query: Query) throws(PullFailure) -> WebPool.Response {
        let credentials = Base64.encode("\(key.revealed()):\(secret.revealed())".utf8)
        return try send(address, query, headers: [("Authorization", "Basic \(credentials)")])
    }

    private func sendSigned(_ address: String, _ query: Query) throws(PullFailure) -> WebPool.Response {
        var query = query
        query["oauth_consumer_key"] = key.revealed()
        query["oauth_nonce"] = String(UInt64.random(in: 0...UInt64.max), radix: 16)
        query["oauth_signature_method"] = "HMAC-SHA256"
        query["oauth_timestamp"] = String(shopTime / 1_000)
        query["oauth_signature"] = signature(of: address, query)
        return try send(address, query)
    }

    func signature(of address: String, _ query: Query) -> String {
        let message = "GET&\(address.percentEncoded)&\(Self.encoded(query).percentEncoded)"
        return Base64.encode(Signing.hmacSHA256(key: Array("\(secret.revealed())&".utf8), Array(message.utf8)))
    }

    private static func encoded(_ query: Query) -> String {
        query.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.percentEncoded)" }.joined(separator: "&")
    }

    private func send(_ address: String, _ query: Query, headers: [(name: String, value: String)] = [])
        throws(PullFailure) -> WebPool.Response
    {
        let target = query.isEmpty ? address : "\(address)?\(Self.encoded(query))"
        var request = WebPool.Request(url: target, headers: headers, body: [])
        request.method = "GET"
        switch transport(request) {
        case .response(let response):
            hasResponded = true
            if let date = response.date { clockOffset = date - TrustedClock.monotonic() }
            return response
        case .notSent(let text), .unanswered(let text), .forbidden(let text):
            throw PullFailure(
                "the request to the shop failed: \(text)",
                remedy: "check the address, and that this machine can reach the shop")
        }
    }
}
