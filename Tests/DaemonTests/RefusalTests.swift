// Uses `rfmd replay` to test whom a refusal or an erase request reaches, and which links are not made.
import Foundation
import TestSupport
import Testing

@Suite struct RefusalTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func event(_ type: String, _ id: String, _ day: Int, _ more: String = "") -> String {
        #"{"type":"\#(type)","event_id":"\#(id)\#(day)","customer_id":"\#(id)","occurred_at":"2025-01-0\#(day)T10:00:00Z","amount":"5"\#(more)}"#
    }

    private func buys(_ id: String, _ day: Int, also: String? = nil, email: String? = nil) -> String {
        let attributes = email.map { #","attributes":{"email":"\#($0)"}"# } ?? ""
        return event("purchase", id, day, (also.map { #","also":["\#($0)"]"# } ?? "") + attributes)
    }

    private func unsubscribes(_ id: String, _ day: Int) -> String {
        event("feedback", id, day, #","feedback":"unsubscribed""#)
    }

    private func grants(_ id: String, _ day: Int, _ more: String = "") -> String {
        event("profile", id, day, #","attributes":{"marketing":true}"# + more)
    }

    /// Returns the buyers who get the win-back, once all of them have been silent for 30 days.
    private func contacted(_ records: [String], _ settings: String = "identity: {}") throws -> [String] {
        let yaml = """
            inputs: [{ topic: t }]
            attributes: { marketing: consent, email: contact }
            campaigns: { feedback: true }
            warnings: [{ name: silent, when: "orders_total > 0 && recency >= 30" }]
            playbooks: [{ name: win_back, trigger: { warning: silent } }]
            \(settings)
            """
        let arguments = [
            "replay", "-c", try folder.write(yaml, to: "rfmd.yaml"), "--until", "2025-03-01T00:00:00Z", "-",
        ]
        let result = try Command.run(
            try Repository.binary(), arguments, input: Data(records.joined(separator: "\n").utf8))
        try #require(result.status == 0, "\(result.errorText)")
        return result.outputText.split(separator: "\n").filter { $0.contains("rfm.action.due") }
            .compactMap { $0.firstMatch(of: /"customer_id":"([^"]*)"/).map { String($0.1) } }.sorted()
    }

    @Test(arguments: ["i@x.org", "I@X.org", " i@x.org ", "mailto:i@x.org", "I <I@x.org>"], [0, 5])
    func aRefusalByAddressReachesEveryoneWhoUsesIt(spelling: String, position: Int) throws {
        var records = [
            buys("7", 2, also: "i@x.org"), buys("8", 2, also: "i@x.org"), buys("9", 2, email: "I@x.ORG"),
            buys("i@X.ORG", 2), buys("other", 2, also: "o@x.org"),
        ]
        records.insert(unsubscribes(spelling, position + 1), at: position)
        #expect(try contacted(records) == ["other"])
    }

    @Test func aRefusalByAnAccountReachesItsAddressAndGoesNoFurther() throws {
        let records = [
            buys("i@x.org", 1), buys("7", 1, email: "i@x.org"), buys("8", 1, email: "i@x.org"),
            buys("8", 2, email: "o@x.org"), buys("9", 2, email: "o@x.org"), unsubscribes("7", 3),
        ]
        #expect(try contacted(records) == ["9"])
    }

    @Test(arguments: ["noemail@x.org", "till@x.org"]) func aPlaceholderSharesNoRefusal(address: String) throws {
        let records = [buys("7", 1, email: address), buys("8", 1, email: address), unsubscribes("7", 2)]
        #expect(try contacted(records, #"identity: { ignore: ["till@*"] }"#) == ["8"])
    }

    @Test func onlyALaterGrantByThePersonOrTheAddressLiftsARefusal() throws {
        let refused = [buys("7", 1, email: "i@x.org"), buys("8", 1, email: "i@x.org"), unsubscribes("i@x.org", 3)]
        #expect(try contacted(refused + [grants("7", 2)]) == [])
        #expect(try contacted(refused + [grants("7", 4), buys("7", 5, email: "i@x.org")]) == ["7"])
        #expect(try contacted(refused + [grants("I@x.org", 4)]) == ["7", "8"])
    }

    @Test func aNewerGrantWinsInTheRecordThatLinks() throws {
        let guest = [buys("i@x.org", 1), unsubscribes("i@x.org", 3)]
        #expect(try contacted(guest + [grants("7", 4, #","also":["i@x.org"]"#)]) == ["7"])
        #expect(try contacted(guest + [grants("7", 2, #","also":["i@x.org"]"#)]) == [])
    }

    @Test func aRefusalOutlivesAFullShardAndAnErasure() throws {
        let full = [buys("1", 1), buys("2", 1), unsubscribes("3", 2), event("erase", "1", 3), buys("3", 4)]
        #expect(try contacted(full, "erasure: {}\nlimits: { customers_per_shard: 2 }") == ["2"])
        let returned = [buys("1", 1), buys("2", 1), unsubscribes("1", 2), event("erase", "1", 3), buys("1", 4)]
        #expect(try contacted(returned, "erasure: {}") == ["2"])
    }

    @Test(arguments: ["", "identity: {}"]) func aRefusalInAnUnpaidOrderCounts(settings: String) throws {
        let unpaid = ["1", "2"].map {
            event("order", $0, 2, #","order_id":"u\#($0)","status":"pending","attributes":{"marketing":false}"#)
        }
        #expect(try contacted([buys("1", 1)] + unpaid + ["1", "2", "3"].map { buys($0, 3) }, settings) == ["3"])
    }

    @Test(arguments: ["i@x.org", "I@X.org"], ["i@x.org", "I@x.org"])
    func anEraseRequestFindsEverySpelling(stored: String, requested: String) throws {
        let records = [buys(stored, 1), buys("2", 1), event("erase", requested, 3), buys("i@x.ORG", 2)]
        #expect(try contacted(records, "erasure: {}") == ["2"])
        let linked = [buys("7", 1, also: stored), buys("2", 1), event("erase", requested, 3, #","person":true"#)]
        #expect(try contacted(linked, "erasure: {}\nidentity: {}") == ["2"])
    }

    @Test func aRefusalStaysWithEveryErasedID() throws {
        let both = "identity: {}\nerasure: {}"
        let erased = [buys("1", 2, also: "i@x.org"), buys("2", 2), event("erase", "1", 3)]
        #expect(try contacted([unsubscribes("1", 1)] + erased + [buys("i@x.org", 5)], both) == ["2"])
        let profile = event("profile", "1", 4, #","attributes":{"marketing":false}"#)
        #expect(try contacted(erased + [profile, buys("1", 5)], both) == ["2"])
        #expect(try contacted([buys("3", 1, email: "i@x.org")] + erased + [unsubscribes("i@x.org", 4)], both) == ["2"])
        let granted = [unsubscribes("1", 1), grants("1", 2), grants("2", 2)] + erased + [buys("1", 5)]
        #expect(try contacted(granted, both + "\ncontact: { requires_consent: true }") == ["2"])
    }

    @Test func aRefusalThatAnErasureDropsStillCounts() throws {
        let records = [
            buys("1", 1), buys("2", 1), buys("3", 1, email: "i@x.org"), event("erase", "1", 3), buys("1", 5),
        ]
        let late = event("profile", "1", 2, #","attributes":{"marketing":false,"email":"i@x.org"}"#)
        #expect(try contacted(records + [late], "identity: {}\nerasure: {}") == ["2"])
    }

    @Test func aRefusalReachesAVisitorWhoLogsIn() throws {
        let visit = event("profile", "cookie", 1, #","anonymous":true,"attributes":{"email":"i@x.org"}"#)
        let records = [visit, unsubscribes("i@x.org", 2), buys("1", 3, also: "cookie"), buys("2", 3)]
        #expect(try contacted(records, "identity: {}\nvisitors: { keep: 30d }") == ["2"])
    }

    @Test func aRefusalInAnAnonymousClickReachesThePersonsAddresses() throws {
        let records = [
            buys("1", 1, also: "cookie", email: "i@x.org"), buys("2", 1, email: "i@x.org"), buys("3", 1),
            event("click", "cookie", 2, #","anonymous":true,"attributes":{"marketing":false}"#), buys("i@x.org", 3),
        ]
        #expect(try contacted(records, "identity: {}\nvisitors: { keep: 30d }") == ["3"])
    }

    @Test(arguments: [1, 5]) func aClerkUsesNoAddressBeforeOrAfterAnErasure(day: Int) throws {
        let records = [
            buys("1", 1, email: "i@x.org"), event("erase", "2", 2), buys("2", 3),
            event("merge", "i@x.org", 4, #","into":"2""#),
            event("profile", "2", day, #","attributes":{"marketing":false}"#),
        ]
        #expect(try contacted(records, "identity: { staff: [2] }\nerasure: {}") == ["1"])
    }

    @Test func aClerkDoesNotAbsorbTheGuests() throws {
        let guests = ["a@x.org", "b@x.org", "c@x.org", "d@x.org"]
        let records = guests.map { buys($0, 1) } + guests.enumerated().map { buys("2", $0 + 2, also: $1) }
        #expect(try contacted(records) == ["2", "d@x.org"])
        #expect(try contacted(records + [unsubscribes("2", 8)], "identity: { staff: [2] }") == guests)
        let merged = [event("merge", "2", 1, #","into":"3""#)] + records
        #expect(try contacted(merged, "identity: { staff: [3] }") == ["3"] + guests)
    }

    @Test func twoAccountsStayApartAndAGuestStillJoins() throws {
        let records = [
            buys("u1", 1), buys("u2", 1), buys("cookie", 1, also: "cookie"),
            grants("u2", 2, #","also":["u1","cookie"]"#),
        ]
        #expect(try contacted(records) == ["u2"])
        #expect(try contacted(records, "identity: { link_accounts: false }") == ["u1", "u2"])
    }
}
