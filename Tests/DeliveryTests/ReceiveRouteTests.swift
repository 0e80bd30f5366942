// Tests the routes of `rfmd receive`: their signature schemes, their records and their configuration.
import Delivery
import Settings
import Testing
import Webhooks

@testable import Config

@Suite struct ReceiveRouteTests {
    private static let secret = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX"
    private static let otherSecret = "whsec_BBECAwQFBgcICQoLDA0ODxAREhMUFRYX"
    private static let body = #"{"id":1,"name":"Zoë"}"#
    private static let stripe = "eac2f8513d0bf3bf669ceeb8220ad19ad51330bf5749f035da9e7a043fb32e62"
    private static let token = ["authorization": "Bearer \(secret)"]
    /// The Python packages stripe 17.2.0 and standardwebhooks 1.4.2 made their signatures, and shopifyapp 1.0.2 accepts
    /// Shopify's. The other two follow the vendors' source code, using Python's hmac.
    private static let signed: [ReceiveRoute.Kind: [String: String]] = [
        .shopify: ["x-shopify-hmac-sha256": "0kh0WY5vvtKq8pzNVOMLVQg+Ka0n5bvx+GxWkLv+jGk="],
        .woocommerce: ["x-wc-webhook-signature": "0kh0WY5vvtKq8pzNVOMLVQg+Ka0n5bvx+GxWkLv+jGk="],
        .stripe: ["stripe-signature": "t=1700000000,v1=\(stripe)"],
        .segment: ["x-signature": "eefe29d58d18c854c60b526614438e51a048588a"],
        .standard: [
            "webhook-id": "m1", "webhook-timestamp": "1700000000",
            "webhook-signature": "v1,AAAA v1,XyXHBjSzvnuWdXNznQIbvXgcuyz08A2S3XHUc8ZgmwU=",
        ],
        .rudderstack: token, .bearer: ["authorization": "bearer \(secret)"],
    ]

    private func load(_ route: String, input: String = "intake: true") throws(SettingsProblems) -> Configuration {
        let text = "receive: { routes: [{ \(route) }] }\ninputs: [{ topic: t, \(input) }]"
        return try Configuration.load(text: Array(text.utf8), file: "f", origin: .operatorFile, usesTopics: false)
    }

    private func route(_ kind: ReceiveRoute.Kind, secrets: String = secret, input: String = "intake: true") throws
        -> ReceiveRoute
    {
        try load("path: /a, topic: t, kind: \(kind), secrets: [\(secrets)]", input: input).receiveRoutes(mayWait: false)
            .routes[0]
    }

    /// Returns each record's value and headers, or "ping", or the reason for the refusal.
    private func post(
        _ route: ReceiveRoute, _ headers: [String: String] = [:], body: String = body, delay: Int64 = 0,
        isSigned: Bool = true
    ) -> [String] {
        let headers = headers.merging(isSigned ? Self.signed[route.kind] ?? [:] : [:]) { given, _ in given }
        switch route.verify(headers: headers, body: Array(body.utf8), now: (1_700_000_000 + delay) * 1_000) {
        case .ping: return ["ping"]
        case .refused(let refusal): return [refusal.rawValue]
        case .records(let records):
            return records.flatMap { [String(decoding: $0.value, as: UTF8.self)] + $0.headers.map { "\($0)=\($1)" } }
        }
    }

    @Test(arguments: ReceiveRoute.Kind.allCases)
    func onlyTheSendersSignatureIsAccepted(kind: ReceiveRoute.Kind) throws {
        let rotating = try route(kind, secrets: "\(Self.otherSecret), \(Self.secret)")
        #expect(post(rotating).first == Self.body)
        #expect(post(try route(kind, secrets: Self.otherSecret)) == ["forged"])
        #expect(post(rotating, isSigned: false) == ["unsigned"])
        if kind != .bearer && kind != .rudderstack { #expect(post(rotating, body: Self.body + " ") == ["forged"]) }
        for (name, value) in try #require(Self.signed[kind]) {
            let prefixes = (0..<value.count - 1).map { String(value.prefix($0)) }
            for damaged in prefixes + [value + "0", value + "00", "é", "t=\(Int64.min),v1=00"] {
                #expect([["forged"], ["unsigned"]].contains(post(rotating, [name: damaged])), "\(name): \(damaged)")
            }
        }
    }

    @Test(arguments: [ReceiveRoute.Kind.stripe, .standard])
    func aSignedTimeIsGoodForFiveMinutes(kind: ReceiveRoute.Kind) throws {
        let route = try route(kind)
        #expect(
            [-301, -300, 300, 301].map { post(route, delay: $0)[0] } == ["expired", Self.body, Self.body, "expired"])
    }

    @Test func stripeMaySendSeveralSignaturesOfWhichOnlyVersionOneCounts() throws {
        let route = try route(.stripe)
        #expect(post(route, ["stripe-signature": "t=1700000000,v1=00,v1=\(Self.stripe),v0=00"]) == [Self.body])
        #expect(post(route, ["stripe-signature": "t=1700000000,v0=\(Self.stripe)"]) == ["unsigned"])
        #expect(post(route, ["stripe-signature": "t=1700000001,v1=\(Self.stripe)"]) == ["forged"])
    }

    @Test func onlyWooCommerceMayPingWithoutASignature() throws {
        #expect(post(try route(.woocommerce), body: "webhook_id=12", isSigned: false) == ["ping"])
        #expect(post(try route(.shopify), body: "webhook_id=12", isSigned: false) == ["unsigned"])
    }

    @Test func aSegmentBatchMustBeSignedAsAWhole() throws {
        let route = try route(.segment, input: "format: segment, intake: true")
        let batch = #"[\#(Self.body),{"id":2}]"#
        #expect(post(route, body: batch) == ["forged_batch"])
        let whole = ["x-signature": "01cdd7dca936677ba0827d6bb0bdcf39f7e32d2a"]
        #expect(post(route, whole, body: batch) == [Self.body, #"{"id":2}"#])
    }

    @Test func shopifysNewerHeadersAreReadLikeTheOlderOnes() throws {
        let route = try route(.shopify, input: "format: shopify")
        var sent = ["shopify-topic": "orders/create", "shopify-shop-domain": "a.myshopify.com"]
        sent["shopify-hmac-sha256"] = Self.signed[.shopify]?["x-shopify-hmac-sha256"]
        #expect(
            post(route, sent, isSigned: false) == [
                Self.body, "X-Shopify-Topic=orders/create", "X-Shopify-Shop-Domain=a.myshopify.com",
            ])
        #expect(post(route, sent, body: Self.body + " ", isSigned: false) == ["forged"])
    }

    @Test(arguments: [ReceiveRoute.Kind.segment, .rudderstack, .bearer])
    func aWriteKeyAdmitsABatchAndIsNotStored(kind: ReceiveRoute.Kind) throws {
        let route = try route(kind, secrets: "0123456789/abcdef")
        func send(_ body: String, basic: String? = nil) -> [String] {
            post(route, basic.map { ["authorization": "Basic \($0)"] } ?? [:], body: body, isSigned: false)
        }
        let (basic, key) = ("MDEyMzQ1Njc4OS9hYmNkZWY6", #""writeKey" : "0123456789\/abcdef""#)
        #expect(send(#"{"batch":[{"a":1},{}]}"#, basic: basic) == [#"{"a":1}"#, "{}"])
        #expect(send(#"{"batch":[{\#(key)}],\#(key)}"#) == [#"{"writeKey" : ""}"#])
        #expect(send(#"{"batch":[{"a":NaN}],\#(key)}"#) == [#"{"a":NaN}"#])
        #expect(send(#"{"batch":[{"a":1],\#(key)}"#) == [#"{"batch":[{"a":1],"writeKey" : ""}"#])
        #expect(send(#"{"batch":[]}"#, basic: basic) == ["ping"])
        for wrong in ["Og==", "MDEyMzQ1Njc4OS9hYmNkZTo="] { #expect(send("{}", basic: wrong) == ["forged"]) }
        for wrong in [#"{"writeKey":""}"#, #"{"writeKey":"0\"#, #"{\#(key),"writeKey":"a"}"#] {
            #expect(send(wrong) == ["forged"])
        }
        let calls = Array(repeating: "{}", count: 10_001).joined(separator: ",")
        #expect(send(#"{"batch":[\#(calls)]}"#, basic: basic) == ["too_large"])
    }

    @Test(arguments: ["NaN", "-Infinity", #""Mug \ud83d""#, "1e999", "\"a\nb\"", #""\"],\\""#, #"{"batch":[1,2]}"#])
    func anOddValueStaysInItsOwnRecord(value: String) throws {
        let route = try route(.bearer)
        let calls = [Self.body, #"{"a":\#(value)}"#, "{}"]
        let list = calls.joined(separator: " , ")
        #expect(post(route, body: "[\(list)]") == calls)
        let batch = #"{"context":\#(value), "batch" : [\#(list),null],"writeKey":"\#(Self.secret)"}"#
        #expect(post(route, body: batch, isSigned: false) == calls + ["null"])
    }

    @Test func onlyATrackersRouteTakesWriteKeys() throws {
        let body = #"{"writeKey":"\#(Self.secret)"}"#
        #expect(post(try route(.stripe), body: body, isSigned: false) == ["unsigned"])
        #expect(try !route(.stripe).takesBatches(at: "/a/v1/batch"))
        let paths = ["/a/v1/batch", "/a/v1/import/", "/v1/batch", "/ab/v1/batch"]
        #expect(try paths.map(route(.segment).takesBatches) == [true, true, false, false])
    }

    @Test func anArrayIsSplitUnlessTheMappingReadsIt() throws {
        let splitting = try route(.bearer)
        let item = #"{"a": ["}\"\u00e9", 1.10]}"#
        #expect(post(splitting, body: "\n[ \(item), {}]\n") == [item, "{}"])
        #expect(post(splitting, body: "[]") == ["ping"])
        for whole in ["[{},", "[1,{}]", "", "[", "[{}],[{}]", #"[{},{"a}]"#] {
            #expect(post(splitting, body: whole) == [whole])
        }
        #expect(post(try route(.bearer, input: "each: '/*'"), body: "[{},{}]") == ["[{},{}]"])
    }

    @Test func recordsKeepTheHeadersThatTheMappingReadsButNoCredentials() throws {
        let sent = ["x-shopify-topic": "customers/redact", "ce-type": "click", "x-event": "e", "rfm-backfill": "1"]
        #expect(
            post(try route(.shopify, input: "format: shopify"), sent) == [
                Self.body, "X-Shopify-Topic=customers/redact",
            ])
        #expect(
            post(try route(.bearer, input: "format: cloudevents, intake: true"), sent) == [Self.body, "ce_type=click"])
        let mapped = try route(.bearer, input: "fields: { event_id: [header/X-Event, header/Authorization] }")
        #expect(post(mapped, sent) == [Self.body, "x-event=e"])
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("path: /a", "path: a", "a path such as"), ("path: /a, ", "", "path: is required"),
        ("kind: shopify", "kind: shopfy", "did you mean 'shopify'"), ("secrets:", "secret:", "did you mean 'secrets'"),
        ("secrets: ", "secrets:", "a space after the colon"), ("hunter2", "[]", "empty list"),
        ("topic: t", "topic: u", "one of the inputs: t"), ("kind: shopify", "kind: bearer", "16 characters"),
        ("kind: shopify", "kind: standard", "base64"), ("kind: shopify", "kind: stripe", "not an API key"),
        ("kind: shopify", "kind: segment", "an input of its own"),
        ("format: shopify", "format: native", "intake: true"),
        ("format: shopify", "fields: { customer_id: key }", "no key of their own"),
        ("hunter2", "hunter2, only: click", "did you mean 'clicks'"),
        ("hunter2", "hunter2, only: clicks }, { path: /b, topic: t, kind: shopify, secrets: hunter2", "/b must have"),
        ("hunter2", "hunter2 }, { path: /a, topic: t, kind: shopify, secrets: hunter2", "already a route"),
    ])
    func aMistakeIsExplainedWithoutTheSecret(right: String, wrong: String, message: String) throws {
        let route = "path: /a, topic: t, kind: shopify, secrets: hunter2".replacing(right, with: wrong)
        let error = try #require(throws: SettingsProblems.self) {
            try load(route, input: "format: shopify".replacing(right, with: wrong)).receiveRoutes(mayWait: false).routes
        }
        let text = error.problems.map(\.description).joined()
        #expect(text.contains(message) && !text.contains("hunter2"), "\(text)")
    }
    #endif

    @Test func aRouteWithoutItsSecretOnlyCausesWarnings() throws {
        let route = "path: /a, topic: renamed, kind: shopify, secrets: "
        #expect(try load(route + "{ file: /nonexistent }").receiveProblems().map(\.isUnavailable) == [true, true])
        #expect(try load(route + "s").receiveProblems().map(\.isUnavailable) == [false])
    }
}
