// Tests that an order with a guest's own address is that guest's, whoever else uses the browser.
import Config
import Intake
import Model
import Testing
import Worker

@Suite struct SharedBrowserTests {
    private typealias S = SeveralSources
    private static let settings = ["identity: {}", "identity: {}\nattributes: { email: contact, marketing: consent }"]

    private func call(_ members: String, by name: String?) -> S.Record {
        let traits = name.map { #""email":"\#($0)@example.org""# } ?? ""
        return S.Record(
            topic: "web",
            json: #"{\#(members),"anonymousId":"tablet","context":{"traits":{\#(traits)}},"timestamp":"\#(S.time(0))"}"#
        )
    }

    private func login(_ account: Int, _ name: String?) -> S.Record {
        call(#""type":"identify","messageId":"login\#(account)","userId":"\#(account)""#, by: name)
    }

    private func order(_ id: Int, _ name: String?, total: Int, event: String = "Order Completed") -> S.Record {
        let properties = #""properties":{"order_id":"\#(id)","total":\#(total)}"#
        return call(#""type":"track","event":"\#(event)","messageId":"\#(event)\#(id)",\#(properties)"#, by: name)
    }

    /// Returns the customers after the calls have arrived one by one, and after they have arrived in one batch.
    private func customers(_ calls: [S.Record], _ settings: String) throws -> [[String]] {
        let batch = S.Record(topic: "web", json: #"{"batch":[\#(calls.map(\.json).joined(separator: ","))]}"#)
        let sources = S(settings: settings, inputs: ["{ topic: web, format: segment }"])
        return try sources.replay([calls, [batch]]).map(\.customers)
    }

    @Test(arguments: settings) func guestsKeepTheirOrdersAndRefunds(settings: String) throws {
        let calls = [
            login(7, "ann"), order(1, "Ann", total: 10), order(2, "bea", total: 20), order(3, "cy", total: 40),
            order(2, nil, total: 5, event: "Order Refunded"), order(3, nil, total: 40), login(8, "cy"),
        ]
        for result in try customers(calls, settings) {
            #expect(result == ["7 1 1000", "8 1 4000", "bea@example.org 1 1500"])
        }
    }

    @Test(arguments: settings) func theOrderOfArrivalChangesOnlyTheGuestsID(settings: String) throws {
        for calls in S.permutations([login(7, "ann"), order(1, "ann", total: 10), order(2, "bea", total: 20)]) {
            let guest = calls[0].json == order(2, "bea", total: 20).json ? "tablet" : "bea@example.org"
            for result in try customers(calls, settings) { #expect(result == ["7 1 1000", "\(guest) 1 2000"]) }
        }
    }

    @Test(arguments: settings) func anAccountGetsItsOrdersOnceItGivesItsAddress(settings: String) throws {
        let calls = [login(7, nil), order(1, "bea", total: 20), order(2, "ann", total: 10), login(7, "ANN")]
        for result in try customers(calls, settings) { #expect(result == ["7 1 1000", "bea@example.org 1 2000"]) }
    }

    @Test(arguments: settings) func aBuyerWhoRegistersWithoutAnAddressStaysOneCustomer(settings: String) throws {
        let calls = [order(1, "ann", total: 10), login(7, nil), order(2, "bea", total: 20), order(3, "ann", total: 40)]
        for result in try customers(calls, settings) { #expect(result == ["7 2 5000", "bea@example.org 1 2000"]) }
    }

    @Test func aRefundReachesAGuestWhoseAddressHasBecomeAnAccount() throws {
        let calls = [
            login(7, "ann"), order(1, "ann", total: 10), order(2, "bea", total: 20),
            call(#""type":"identify","messageId":"m","userId":"bea@example.org""#, by: "bea"),
            order(2, nil, total: 5, event: "Order Refunded"),
        ]
        for result in try customers(calls, "identity: {}") {
            #expect(result == ["7 1 1000", "bea@example.org 1 1500"])
        }
    }

    @Test(arguments: settings, [true, false])
    func theCheckoutsAddressNamesTheGuest(settings: String, keepsTraits: Bool) throws {
        var guests = order(2, keepsTraits ? "ann" : nil, total: 20)
        guests.json = guests.json.replacing(#""total""#, with: #""email":"Bea@Example.org","total""#)
        for result in try customers([login(7, "ann"), order(1, "ann", total: 10), guests], settings) {
            #expect(result == ["7 1 1000", "bea@example.org 1 2000"])
        }
    }

    @Test func aSaleThatTheShopReportsTooCountsOnceForTheGuest() throws {
        let webhook = S.order(customer: 0, email: "bea@example.org")
        let stories = S.permutations([login(7, "ann"), order(2502, "Bea", total: 38), webhook])
        for result in try S().replay(stories) { #expect(result.customers == ["bea@example.org 1 4295"]) }
    }

    @Test func aGuestsAddressInAMembersSaleJoinsNobody() throws {
        let earlier = [login(7, "ann"), S.order(1, number: "1", customer: 0, email: "bea@example.org", charge: "")]
        let stories = S.permutations([S.order(), order(2502, "bea", total: 38)]).map { earlier + $0 }
        for result in try S().replay(stories) { #expect(result.customers == ["7 1 4295", "bea@example.org 1 4295"]) }
    }

    @Test func otherTrackersKeepGuestsApartToo() throws {
        func check(_ format: String, _ members: String, member: String, guest: String) throws {
            let records = [("ann", member), ("bea", guest)].map { name, ids in
                S.Record(topic: "web", json: "{\(ids),\(members)}".replacing("NAME", with: name))
            }
            let results = try S(inputs: ["{ topic: web, format: \(format) }"]).replay([records])
            #expect(results[0].customers == ["7 1 500", "bea@example.org 1 500"], "\(format)")
        }
        try check(
            "sensors",
            #""type":"track","event":"PayOrder","_track_id":1,"time":\#(S.start)000,"anonymous_id":"tablet","#
                + #""properties":{"order_id":"NAME","pay_amount":5,"email":"NAME@example.org"}"#,
            member: #""distinct_id":"7","login_id":"7""#, guest: #""distinct_id":"tablet""#)
        try check(
            "native, fields: { anonymous: /anonymous }",
            #""type":"purchase","event_id":"NAME","order_id":"NAME","amount":"5","occurred_at":"\#(S.time(0))","#
                + #""attributes":{"email":"NAME@example.org"}"#,
            member: #""customer_id":"7","also":["tablet"]"#, guest: #""customer_id":"tablet","anonymous":true"#)
    }

    private func native(_ type: String, _ id: String, _ members: String, address: String? = nil) -> S.Record {
        let attributes = address.map { #","attributes":{"email":"\#($0)@example.org"}"# } ?? ""
        let json = #"{"type":"\#(type)","event_id":"\#(id)",\#(members),"occurred_at":"\#(S.time(0))"\#(attributes)}"#
        return S.Record(topic: "web", json: json)
    }

    private static let inTablet = #""customer_id":"tablet","anonymous":true"#

    @Test(arguments: settings) func aPlainNativeInputKeepsGuestsApartToo(settings: String) throws {
        let records = [
            native("purchase", "a1", #""customer_id":"7","also":["tablet"],"amount":"5""#, address: "ann"),
            native("purchase", "a2", #"\#(Self.inTablet),"amount":"10""#, address: "ann"),
            native("purchase", "b1", #"\#(Self.inTablet),"amount":"20""#, address: "bea"),
            native("refund", "r1", #"\#(Self.inTablet),"order_id":"b1","amount":"1""#),
        ]
        let login = native("click", "l1", #""customer_id":"8","also":["phone"]"#, address: "bea")
        let results = try S(settings: settings, inputs: ["{ topic: web, format: native }"])
            .replay([records, records + [login]])
        #expect(results.map(\.customers) == [["7 2 1500", "bea@example.org 1 1900"], ["7 2 1500", "8 1 1900"]])
    }

    @Test func aNativeOrderStaysWithAnAccountWhoseAddressIsUnknown() throws {
        let records = [
            native("purchase", "a1", #""customer_id":"7","also":["tablet"],"amount":"5""#),
            native("purchase", "a2", #"\#(Self.inTablet),"amount":"10""#, address: "ann"),
        ]
        #expect(try S(inputs: ["{ topic: web, format: native }"]).replay([records])[0].customers == ["7 2 1500"])
    }

    @Test func aRecountAfterTheMembersErasureKeepsOnlyTheGuestsOrders() throws {
        let calls = [login(7, "ann"), order(1, "ann", total: 10), order(2, "bea", total: 20)]
        let first = try read(calls + [call(#""type":"delete","userId":"7""#, by: nil)])
        #expect(first.buyers == ["7", "bea@example.org"])
        #expect(try read(calls, erased: first.router.erased).buyers == ["bea@example.org"])
    }

    @Test func anAddressIsStoredAsTextOnlyWhereItIsTheID() throws {
        let calls = [order(1, "bea", total: 10), login(7, "ann"), order(2, "cy", total: 20)]
        let entries = try read(calls).router.takeChanges().bookEntries.compactMap { $0.entry }
        #expect(entries.map { String(decoding: $0.id, as: UTF8.self) } == ["tablet", "7", "cy@example.org"])
        for entry in entries {
            #expect(entry.addresses.isEmpty)
            #expect(entry.firstBuyer != Digest(of: Array("bea@example.org".utf8)))
            #expect(AddressBook.Entry(fields: entry.fields) == entry)
        }
    }

    /// Reads the calls with an intake that knows only the erased list, as in a recount.
    private func read(_ calls: [S.Record], erased: ErasedList = ErasedList()) throws -> (
        buyers: [String], router: CustomerRouter
    ) {
        let sources = S(settings: "identity: {}\nerasure: {}", inputs: ["{ topic: web, format: segment }"])
        let configuration = try sources.configuration
        let mapper = RecordMapper(configuration.sources[0], owners: OrderOwnerIndex(isStored: false))
        let router = CustomerRouter(identity: configuration.identity, erasure: configuration.erasure, erased: erased)
        mapper.router = router
        let now = Int64(S.start + 60) * 1_000
        var buyers: [String] = []
        for call in calls {
            Array(call.json.utf8).withUnsafeBytes { value in
                _ = mapper.read(
                    SourceRecord(topic: "web", partition: 0, offset: 0, timestamp: now, key: nil, value: value))
                _ = router.route(mapper.events, receivedAt: now, now: now) { output in
                    guard case .event(let event, let survivor) = output, event.isOrder else { return }
                    buyers.append(String(decoding: survivor ?? Array(event.customer), as: UTF8.self))
                }
            }
        }
        return (buyers, router)
    }
}
