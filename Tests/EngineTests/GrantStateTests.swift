// Tests how the engine stores the address of a grant, and which contacts an anonymous call can give to an account.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct GrantStateTests {
    private static let schema = PortraitSchema(
        attributes: [.init("marketing", .consent), .init("email", .contact), .init("name", .contact)])

    private func rules(_ edition: Edition = .current, _ schema: PortraitSchema = schema) throws -> Ruleset {
        try Ruleset(
            ladders: [], warnings: [], zone: .utc, currencyExponent: 2, halfLives: [86_400_000, 172_800_000],
            schema: schema, edition: edition)
    }

    private func profile(
        _ customer: String = "b", on day: Int64, _ consent: ConsentStatement.Kind? = nil, email: String? = nil,
        name: String? = nil, call: AnonymousCall? = nil
    ) -> Event {
        var event = Event(kind: .profile, customer: customer, id: "e", occurredAt: time(ofDay: day), amount: nil)
        let buffer = ByteBuffer()
        if let call { buffer.appendPortraitValue(.anonymousCall, field: call.rawValue) }
        if let consent { withUnsafeBytes(of: consent.rawValue) { buffer.appendPortraitValue(.integer, field: 0, $0) } }
        for case (let field, let text?) in [(1, email), (2, name)] {
            Array(text.utf8).withUnsafeBytes { buffer.appendPortraitValue(.text, field: field, $0) }
        }
        event.portrait = buffer.array
        return event
    }

    private func engine(_ events: [Event], _ edition: Edition = .current) throws -> Engine {
        let engine = Engine(rules: try rules(edition), limits: StateLimits(), hashKey: 1)
        for event in events { event.apply(to: engine) }
        return engine
    }

    private func contacts(_ engine: Engine) -> [String?] {
        let reader = CustomerReader(engine)
        return withExtendedLifetime(reader) {
            [1, 2].map { reader.portrait(of: 0).text($0).map { String(decoding: $0, as: UTF8.self) } }
        }
    }

    @Test func aGrantOfTheSecondEditionStaysValidForEveryAddress() throws {
        let old = try engine([profile(on: 0, .granted, email: "a@x"), profile(on: 1, email: "b@x")], .second)
        let new = try old.restored(rules: try rules(.second))
        new.install(try rules(), limits: StateLimits())
        for event in [profile(on: 2, .implied, email: "c@x"), profile(on: 3, email: "d@x")] { event.apply(to: new) }
        #expect([old, new].map { $0.consents(of: 0)[0] } == [true, true])
    }

    @Test(arguments: 0..<40 as Range<UInt64>)
    func neitherOrderNorSnapshotNorMergeChangesAConsent(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let kinds: [ConsentStatement.Kind?] = [nil, .refused, .granted, .granted, .implied, .pending, .confirmed]
        let said = (0..<7 as Range<Int64>).map { ($0, random.pick(kinds), random.pick([nil, "a@x", "A@x", "b@x"])) }
        let events = said.map { profile(on: $0.0, $0.1, email: $0.2) }
        let shuffled = try engine(events.shuffled(using: &random))
        let merged = try engine(events.enumerated().filter { $0.offset % 2 == 0 }.map(\.element))
        merged.absorb(try engine(said.filter { $0.0 % 2 == 1 }.map { profile("a", on: $0.0, $0.1, email: $0.2) }))
        let engines = [try engine(events), shuffled, merged, try shuffled.restored(rules: try rules())]
        for (day, address) in [(10, nil), (11, "a@x"), (12, "b@x"), (13, "c@x")] as [(Int64, String?)] {
            for engine in engines { profile(on: day, email: address).apply(to: engine) }
            #expect(Set(engines.map { $0.consents(of: 0)[0] }).count == 1, "\(said)")
        }
    }

    @Test(arguments: [(16, true), (17, nil)] as [(Int64, Bool?)])
    func sixteenFormerAddressesKeepTheirGrants(changes: Int64, expected: Bool?) throws {
        let events = (0...changes).map { profile(on: $0, .implied, email: "\($0)@x") }
        #expect(try engine(events + [profile(on: 20, email: "0@x")]).consents(of: 0)[0] == expected)
    }

    @Test func withoutADeclaredAddressEveryGrantCounts() throws {
        let engine = try engine([profile(on: 0, .granted, email: "a@x"), profile(on: 1, email: "b@x")])
        #expect(engine.consents(of: 0)[0] == nil)
        engine.install(try rules(.current, .init(attributes: [.init("marketing", .consent)])), limits: StateLimits())
        try engine.summaries()
        #expect(engine.consents(of: 0)[0] == true)
    }

    @Test(arguments: [("bea@x", "Ann"), (nil, "Ann"), ("ANN@x", "New")] as [(String?, String)])
    func anAnonymousCallGivesContactsOnlyWithTheAccountsAddress(email: String?, name: String) throws {
        let account = profile(on: 0, email: "ann@x", name: "Ann")
        let after = try engine([account, profile(on: 1, email: email, name: "New", call: .alias)])
        let before = try engine([account])
        let visitor = try engine([profile("a", on: 1, email: email, name: "New", call: .own)])
        before.absorb(try visitor.restored(rules: try rules()))
        #expect(contacts(after) == ["ann@x", name] && contacts(before) == ["ann@x", name])
    }
}
