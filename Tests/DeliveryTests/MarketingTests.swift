// Tests the requests to Klaviyo, Customer.io, Segment and Braze, and how their responses are classified.
import Delivery
import HTTPClient
import Testing
import Webhooks

private let eventID = "5f0c7d1e9ab34c628d10f2a7be4496d3-3-1415-7"
private let eventTime = "2026-01-19T10:00:00.001Z"
private let marketingKinds: [KindName] = [.klaviyo, .customerio, .segment, .braze]

private let values = #""recency":14,"orders":{"90d":3},"spend":{"90d":"350.00"}"#
private let scores = #""scores":{"churn_risk":0.25,"expected_spend":"12.50","r_score":null}"#
private let decision = #""values":{\#(values)},\#(scores),"cause":{"kind":"event","event_id":"e2"}"#

private let measures = #""recency":14,"orders_90d":3,"spend_90d":350.00,"churn_risk":0.25,"expected_spend":12.50"#
private let changeProperties = """
    "event_id":"\(eventID)","cause":"event","from":"gold","to":"silver","ladder":"tier","rank":2,"lost":false,\
    "rung_up":"gold",\(measures)
    """
private let profileMeasures = """
    "rfm_recency":14,"rfm_orders_90d":3,"rfm_spend_90d":350.00,"rfm_churn_risk":0.25,"rfm_expected_spend":12.50,\
    "rfm_r_score":null,"rfm_updated_at":"\(eventTime)"
    """
private let changeProfile = #""rfm_tier":"silver",\#(profileMeasures)"#
private let syncProfile = #""rfm_tier":"silver","rfm_lifecycle":"active",\#(profileMeasures)"#

private func message(_ type: String, _ data: String, sendsEvent: Bool = true, updatesProfile: Bool = true) -> Message {
    let json = #"{"id":"\#(eventID)","type":"rfm.\#(type).v1","time":"\#(eventTime)","data":{\#(data)}}"#
    var message = Message(number: 1, id: eventID, body: Array(json.utf8))
    (message.sendsEvent, message.updatesProfile) = (sendsEvent, updatesProfile)
    return message
}

private func change(customer: String = "c7", ladder: String = "tier", sendsEvent: Bool = true) -> Message {
    message(
        "\(ladder).changed",
        """
        "customer_id":"\(customer)","from":"gold","to":"silver","from_rule":"recency < 9",\(decision),\
        "rule":{"ladder":"\(ladder)","rung":"silver","expression":null},"rank":2,"lost":false,\
        "neighbours":{"up":"gold","down":null}
        """, sendsEvent: sendsEvent)
}

private let synced = message(
    "customer.profile",
    """
    "customer_id":"c7","tier":"silver","lifecycle":"active","orders_total":9,\(values),"warnings":["overdue"],\
    \(scores),"rungs":{"tier":"silver","lifecycle":"active"}
    """, sendsEvent: false)

private struct BuiltRequest {
    var url: String
    var headers: [String: String]
    var body: String
    var included: [Int]

    init(_ kind: KindName, _ messages: [Message], url: String? = nil, key: String = "k", idIs: String? = nil) throws {
        var destination = Destination(name: "crm", kind: kind)
        (destination.url, destination.key) = (url.map(Secret.init), Secret(key))
        (destination.siteID, destination.identifier) = (Secret("s"), idIs)
        let implementation = try #require(kind.implementation as? any EventKind.Type)
        let (request, included) = implementation.request(for: messages, to: destination, now: 0)
        (self.url, self.included) = (request.url, included)
        headers = Dictionary(uniqueKeysWithValues: request.headers.map { ($0.name, $0.value) })
        body = String(decoding: request.body, as: UTF8.self)
    }
}

@Suite struct MarketingRequestTests {
    @Test func klaviyoRecordsAnEventWithItsProfile() throws {
        let built = try BuiltRequest(.klaviyo, [change()])
        #expect(built.url == "https://a.klaviyo.com/api/event-bulk-create-jobs")
        #expect(
            built.headers == [
                "Content-Type": "application/vnd.api+json", "Accept": "application/vnd.api+json",
                "Authorization": "Klaviyo-API-Key k", "revision": "2026-07-15",
            ])
        let expected = """
            {"data":{"type":"event-bulk-create-job","attributes":{"events-bulk-create":{"data":[\
            {"type":"event-bulk-create","attributes":{"profile":{"data":{"type":"profile","attributes":\
            {"external_id":"c7","properties":{\(changeProfile)}}}},"events":{"data":[{"type":"event","attributes":\
            {"unique_id":"\(eventID)","time":"\(eventTime)",\
            "metric":{"data":{"type":"metric","attributes":{"name":"rfm_tier_changed"}}},\
            "properties":{\(changeProperties)}}}]}}}]}}}}
            """
        #expect(built.body == expected)
    }

    @Test func klaviyoImportsProfilesWithoutEvents() throws {
        let built = try BuiltRequest(.klaviyo, [synced], url: "http://127.0.0.1:1/", idIs: "email")
        #expect(built.url == "http://127.0.0.1:1/api/profile-bulk-import-jobs")
        let expected = """
            {"data":{"type":"profile-bulk-import-job","attributes":{"profiles":{"data":[\
            {"type":"profile","attributes":{"email":"c7","properties":{\(syncProfile)}}}]}}}}
            """
        #expect(built.body == expected)
    }

    @Test func customerIOIdentifiesEveryoneBeforeTheEvents() throws {
        let built = try BuiltRequest(.customerio, [change(), change(customer: "c8")])
        #expect(built.url == "https://track.customer.io/api/v2/batch")
        #expect(built.headers == ["Content-Type": "application/json", "Authorization": "Basic czpr"])
        let people = ["c7", "c8"].map { #"{"type":"person","identifiers":{"id":"\#($0)"},"action":"# }
        let updates = people.map { #"\#($0)"identify","attributes":{\#(changeProfile)}}"# }
        let events = people.map {
            """
            \($0)"event","id":"01KFAV4W8183BATYWY9V2YSNGV","name":"rfm_tier_changed","timestamp":1768816800,\
            "attributes":{\(changeProperties)}}
            """
        }
        #expect(built.body == #"{"batch":[\#((updates + events).joined(separator: ","))]}"#)
    }

    @Test func segmentIdentifiesAndTracksUnderDifferentIDs() throws {
        let built = try BuiltRequest(.segment, [change()])
        #expect(built.url == "https://api.segment.io/v1/batch")
        #expect(built.headers == ["Content-Type": "application/json", "Authorization": "Basic azo="])
        let common = #""userId":"c7","timestamp":"\#(eventTime)","context":{"active":false}"#
        let expected = """
            {"batch":[{"type":"identify","messageId":"\(eventID)-profile",\(common),"traits":{\(changeProfile)}},\
            {"type":"track","messageId":"\(eventID)",\(common),"event":"rfm_tier_changed",\
            "properties":{\(changeProperties)}}]}
            """
        #expect(built.body == expected)
    }

    @Test(arguments: [
        ("http://localhost/", "http://localhost/v1/batch"), ("http://localhost/v1", "http://localhost/v1/batch"),
        ("http://localhost/api/public/apps/batch/", "http://localhost/api/public/apps/batch"),
    ])
    func segmentSupportsCompatibleSystems(url: String, expected: String) throws {
        let built = try BuiltRequest(.segment, [change()], url: url, key: "Basic YTpi")
        #expect(built.url == expected)
        #expect(built.headers["Authorization"] == "Basic YTpi")
    }

    @Test func brazeSetsAttributesAndRecordsEvents() throws {
        let built = try BuiltRequest(.braze, [change()], url: "http://localhost/")
        #expect(built.url == "http://localhost/users/track")
        #expect(built.headers == ["Content-Type": "application/json", "Authorization": "Bearer k"])
        let expected = """
            {"attributes":[{"external_id":"c7",\(changeProfile)}],"events":[{"external_id":"c7",\
            "name":"rfm_tier_changed","time":"\(eventTime)","properties":{\(changeProperties)}}]}
            """
        #expect(built.body == expected)
        #expect(try BuiltRequest(.braze, [synced]).body == #"{"attributes":[{"external_id":"c7",\#(syncProfile)}]}"#)
    }

    @Test(arguments: marketingKinds) func aProfileUpdateRecordsNoEvent(kind: KindName) throws {
        let body = try BuiltRequest(kind, [change(sendsEvent: false)]).body
        #expect(body.contains(changeProfile))
        #expect(!body.contains("event") && !body.contains("rfm_tier_changed"))
    }

    @Test(arguments: [
        ("churn.warning.raised", "rfm_churn_warning_raised", #""warning":"overdue","severity":"high""#),
        ("downgrade.pending", "rfm_downgrade_pending", #""ladder":"tier","from":"gold","to":"silver""#),
    ])
    func onlyASegmentChangeSetsTheSegmentProperty(type: String, name: String, fields: String) throws {
        let expected = """
            {"attributes":[{"external_id":"c7",\(profileMeasures)}],"events":[{"external_id":"c7","name":"\(name)",\
            "time":"\(eventTime)","properties":{"event_id":"\(eventID)","cause":"event",\(fields),\(measures)}}]}
            """
        #expect(
            try BuiltRequest(.braze, [message(type, #""customer_id":"c7",\#(fields),\#(decision)"#)]).body == expected)
    }

    @Test(arguments: ["horizon", "spend_90d", "updated_at"])
    func aLadderNeverTakesAnotherPropertysName(ladder: String) throws {
        #expect(try BuiltRequest(.braze, [change(ladder: ladder)]).body.contains(#""rfm_ladder_\#(ladder)":"silver""#))
    }

    @Test(arguments: [("0.50", "0.50"), ("-7", "-7"), ("", "null"), ("01", "null"), ("1.", "null"), ("1,2", "null")])
    func onlyADecimalBecomesANumber(text: String, expected: String) throws {
        let profile = message("customer.profile", #""customer_id":"c7","spend":{"7d":"\#(text)"}"#, sendsEvent: false)
        #expect(try BuiltRequest(.braze, [profile]).body.contains(#""rfm_spend_7d":\#(expected),"rfm_updated_at""#))
    }

    @Test(arguments: marketingKinds) func customerIDsStayEscaped(kind: KindName) throws {
        let escaped = #"a\"b\\c\n\u0001客"#
        for identifier in kind.identifiers {
            let body = try BuiltRequest(kind, [change(customer: escaped)], idIs: identifier).body
            #expect(body.contains(#""\#(identifier)":"\#(escaped)""#))
        }
    }

    @Test(arguments: marketingKinds) func samplesUseTheDefaultIdentifier(kind: KindName) throws {
        let sample = message("test", #""customer_id":"rfmd-test","test":true"#)
        for identifier in kind.identifiers {
            let body = try BuiltRequest(kind, [sample], idIs: identifier).body
            #expect(body.contains(#""\#(kind.identifiers[0])":"rfmd-test""#))
            #expect(body.contains(#""rfm_test""#) && !body.contains("rfm_updated_at"))
        }
    }

    @Test(arguments: marketingKinds) func aRequestHoldsOneKindOfMessage(kind: KindName) throws {
        let unreadable = Message(number: 9, id: "x", body: [])
        #expect(try BuiltRequest(kind, [change(), synced, unreadable, change()]).included == [0, 3])
        #expect(try BuiltRequest(kind, [synced, change(), change(sendsEvent: false)]).included == [0, 2])
        #expect(try BuiltRequest(kind, [unreadable, change()]).included == [0])
    }

    @Test func batchesRespectTheCountLimit() throws {
        #expect(try BuiltRequest(.braze, Array(repeating: change(), count: 60)).included == Array(0..<25))
        #expect(try BuiltRequest(.braze, Array(repeating: synced, count: 60)).included == Array(0..<50))
        #expect(try BuiltRequest(.klaviyo, Array(repeating: change(), count: 1_001)).included == Array(0..<1_000))
    }

    #if SLOW_TESTS
    @Test(arguments: zip(marketingKinds, [5_000_000, 500_000, 500_000, 4_000_000]))
    func batchesRespectTheSizeLimit(kind: KindName, limit: Int) throws {
        let large = change(customer: String(repeating: "客", count: limit / 30), sendsEvent: false)
        let built = try BuiltRequest(kind, Array(repeating: large, count: 11))
        #expect(built.included == Array(0..<9))
        #expect(built.body.utf8.count < limit)
        #expect(
            try BuiltRequest(kind, [change(customer: String(repeating: "x", count: limit)), change()]).included == [0])
    }
    #endif

    @Test func onlyMarketingKindsKeepProfilesAndHaveIdentifiers() {
        #expect(KindName.allCases.filter { !$0.identifiers.isEmpty } == marketingKinds)
        #expect(KindName.allCases.filter { $0.implementation.traits.keepsProfiles } == marketingKinds)
        #expect(marketingKinds.filter { !$0.implementation.traits.deduplicatesEvents } == [.braze])
    }
}

@Suite struct MarketingVerdictTests {
    private func verdict(_ kind: KindName, _ status: Int, _ body: String = "", count: Int = 3) -> Verdict {
        kind.implementation.verdict(on: WebPool.Response(status: status, body: Array(body.utf8)), count: count, now: 0)
    }

    @Test(arguments: marketingKinds) func failingStatusesMeanTheSameEverywhere(kind: KindName) {
        #expect(verdict(kind, 400, "bad") == .rejected("HTTP 400: bad"))
        #expect(verdict(kind, 401) == .misconfigured("HTTP 401"))
        #expect(verdict(kind, 429) == .slowDown(nil))
        #expect(verdict(kind, 500) == .unavailable("HTTP 500"))
    }

    @Test func someSuccessesNeedNoBody() {
        #expect(verdict(.klaviyo, 202) == .done())
        #expect(verdict(.customerio, 200, "{}") == .done())
        #expect(verdict(.segment, 200, "OK") == .done())
        #expect(verdict(.segment, 204) == .done())
    }

    @Test func aWrongWriteKeyIsAMisconfiguration() {
        #expect(verdict(.segment, 400, "Invalid Write Key") == .misconfigured("HTTP 400: Invalid Write Key"))
    }

    @Test func customerIOErrorsInEitherOperationMapToTheirMessage() {
        let body = """
            {"errors":[{"batch_index":1,"reason":"invalid","field":"id","message":"too long"},\
            {"batch_index":4,"reason":"again"},{"batch_index":5,"reason":"required"}]}
            """
        #expect(verdict(.customerio, 207, body) == .done(refused: [1: "invalid: id: too long", 2: "required"]))
        for body in [#"{"errors":[{"batch_index":6}]}"#, #"{"errors":[{"batch_index":-1}]}"#, #"{"errors":["no"]}"#] {
            #expect(verdict(.customerio, 207, body) == .rejected("HTTP 207: \(body)"))
        }
        #expect(verdict(.customerio, 207, "<html>") == .unknown("HTTP 207: <html>"))
    }

    @Test func brazeErrorsInEitherListMapToTheirMessage() {
        #expect(verdict(.braze, 201, #"{"message":"success"}"#) == .done())
        #expect(verdict(.braze, 202, #"{"message":"queued"}"#) == .done())
        let body = """
            {"message":"success","errors":[{"type":"a","input_array":"attributes","index":2},\
            {"type":"b","input_array":"events","index":2},{"type":"c","input_array":"events","index":0}]}
            """
        #expect(verdict(.braze, 201, body) == .done(refused: [0: "events: c", 2: "attributes: a; events: b"]))
        let fatal = #"{"message":"no valid data","errors":[{"type":"a"}]}"#
        #expect(verdict(.braze, 200, fatal) == .rejected("HTTP 200: \(fatal)"))
    }

    @Test func brazeLeavesUnclearResponsesInDoubt() {
        let errorWithoutIndex = #"{"message":"success","errors":[{"type":"a"}]}"#
        for body in ["<html>", "{}", "[]", #"{"message":"hello"}"#, errorWithoutIndex] {
            #expect(verdict(.braze, 200, body) == .unknown("HTTP 200: \(body)"))
        }
        #expect(verdict(.braze, 200, errorWithoutIndex, count: 1) == .done(refused: [0: "a"]))
    }

    @Test func brazeWaitsUntilItsRateLimitResets() {
        func verdict(reset: Int64) -> Verdict {
            Braze.verdict(on: WebPool.Response(status: 429, rateLimitReset: reset), count: 1, now: 100_500)
        }
        #expect(verdict(reset: 103) == .slowDown(2_500))
        #expect(verdict(reset: .min) == .slowDown(0))
        #expect(verdict(reset: .max) == .slowDown(9_223_372_036_854_674_500))
    }
}
