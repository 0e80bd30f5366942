// Tests WooCommerce's requests, records and failures with scripted responses. Nothing is sent.
import HTTPClient
import Model
import Testing
import Webhooks

@testable import Pull

@Suite struct WooCommerceSourceTests {
    private func shop(_ url: String = "https://shop.example", respond: @escaping (WebPool.Request) -> WebPool.Response)
        -> WooCommerceSource
    {
        let api = WooCommerceAPI(url: url, key: Secret("ck_1"), secret: Secret("cs_2"), certificates: nil)
        api.transport = { .response(respond($0)) }
        return WooCommerceSource(api, currency: "EUR")
    }

    private func response(_ status: Int, _ body: String = "", _ headers: [String: String] = [:]) -> WebPool.Response {
        var response = WebPool.Response(status: status, body: Array(body.utf8), retryAfter: 7_000)
        response.headers = headers
        return response
    }

    private func readAll(_ source: WooCommerceSource) throws(PullFailure) -> [PulledOrder] {
        var (orders, position): ([PulledOrder], String?) = ([], nil)
        repeat { position = try source.read(since: nil, from: position) { orders.append($0) } } while position != nil
        return orders
    }

    @Test func anAddressIsReducedToTheShop() {
        for ending in ["", "//", "/wp-json/wc/v3", "/wp-admin", "/wp-admin/admin.php?page=wc-settings"] {
            #expect(WooCommerceAPI.address("HTTPS://Shop.example/De\(ending)") == "https://shop.example/De")
            #expect(WooCommerceAPI.address("https://wp-admin.example\(ending)") == "https://wp-admin.example")
        }
        for text in ["shop.example", "https://a:b@shop.example", "https://shop.example/?a", "https://shop.example#a"] {
            #expect(WooCommerceAPI.address(text) == nil)
        }
    }

    @Test func aRecordIsTheOrderWithoutItsVolatileMembers() throws {
        let start = #"{"id":7,"date_created_gmt":"1970-01-02T00:00:00","a":[null,true,1.50,"\"é",{}],"line_items":[{"#
        let page = "\u{FEFF}[" + start + #""image":{"id":1},"id":2}],"_links":{}}]"#
        let orders = try readAll(shop { response(200, $0.url.contains("status=trash") ? page : "[]") })
        #expect(orders.map { String(decoding: $0.value, as: UTF8.self) } == [start + #""id":2}]}"#])
        #expect(orders.first?.placedAt == 86_400_000)
    }

    @Test(arguments: [("04:45:14.900", "03:45:13"), ("02:30:01", "01:30:00"), ("23:00:01", "22:00:00")])
    func aPollReachesBackAnHour(since: String, sent: String) throws {
        let time = try #require(CivilTime.parse("2026-03-29T\(since)Z"))
        #expect(WooCommerceSource.modifiedAfter(time) == "2026-03-29T\(sent)")
    }

    @Test(arguments: [
        (401, "", "refuses the key"), (403, #"{"code":"x"}"#, "refuses the key"), (403, "<p>", "a firewall"),
        (301, "", "redirects to https://new.example:8443"), (404, "", "no WooCommerce API"), (429, "", "limits"),
        (503, "", "maintenance"), (500, "[]", "HTTP 500"), (200, "<p>[]", "a page"), (200, "[{}]", "a page"),
        (200, "<script>a =\n[]\n</script>", "a page"), (200, #"x[{"id":1,"refunds":[]"#, "a page"),
    ])
    func aFailureIsExplained(status: Int, body: String, text: String) {
        let source = shop { _ in response(status, body, ["Location": "https://new.example:8443/?ck_1"]) }
        do throws(PullFailure) {
            _ = try readAll(source)
            Issue.record("the read succeeded")
        } catch {
            #expect(error.text.contains(text) && !error.text.contains("ck_1") && error.retryAfter == 7_000)
        }
    }

    @Test func pagesWithoutProgressFail() {
        let source = shop { _ in response(200, "[]", ["X-WP-Total": "500"]) }
        #expect(throws: PullFailure.ignoredPaging) { try readAll(source) }
    }

    @Test func onlyTheCodeForAnUnknownOrderRemovesIt() throws {
        let unknown = #"{"code":"woocommerce_rest_shop_order_invalid_id"}"#
        let found = try shop { _ in response(404, unknown) }.lookUp("18", placedAt: 86_400_000)
        let record =
            #"{"id":18,"status":"trash","total":"0","currency":"EUR","date_created_gmt":"1970-01-02T00:00:00"}"#
        #expect(found.isRemoval && found.order.value == Array(record.utf8))
        for (status, body) in [(404, #"{"code":"rest_no_route"}"#), (404, ""), (400, unknown), (200, #"{"id":19}"#)] {
            let source = shop { _ in response(status, body) }
            #expect(throws: PullFailure.self) { try source.lookUp("18", placedAt: nil) }
        }
    }

    /// Python's `hmac` has computed the expected value.
    @Test func aSignatureFollowsOAuth() {
        let api = shop { _ in response(200) }.api
        let signature = api.signature(of: "http://127.0.0.1/x", ["orderby": "id", "order": "asc", "after": "04:45"])
        #expect(signature == "zDJyJBDtUup7nc50tA7ocD+e/79Ws+6a4oJYi1Cq12M=")
    }

    @Test(arguments: ["https", "http"]) func aRefusedRequestIsSignedWithTheShopsTime(scheme: String) throws {
        var requests: [WebPool.Request] = []
        let source = shop("\(scheme)://shop.example") { request in
            requests.append(request)
            let isSigned = request.url.contains("oauth_timestamp=1767225")
            return response(isSigned ? 200 : 401, "[]", ["Date": "Thu, 01 Jan 2026 00:00:00 GMT"])
        }
        #expect(try source.now() / 1_000_000 == 1_767_225)
        _ = try readAll(source)
        let first = scheme == "https" ? "Basic Y2tfMTpjc18y" : nil
        #expect(requests.map { $0.headers.first { $0.name == "Authorization" }?.value } == [first, nil, nil, nil])
        #expect(requests.allSatisfy { $0.method == "GET" && !$0.url.contains("cs_2") })
    }
}
