// Tests that somebody of whom only an opt-out is known gets no tier event until another record names them.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct OnlyOptOutTests {
    private let optOut = Merging.profile("b", on: 0, consent: false)

    private func events(after inputs: [Event], edition: Edition = .current) throws -> [String] {
        let engine = try Merging.engine(rules: Merging.rules(edition: edition))
        for input in inputs { input.apply(to: engine) }
        #expect(engine.ordinal(ofID: "b") != nil)
        return try engine.summaries()
    }

    @Test func optOutsAloneAnnounceNobodySinceTheSixthEdition() throws {
        let again = Merging.profile("b", on: 1, consent: false)
        #expect(try events(after: [optOut, again]) == [])
        #expect(try events(after: [optOut, again], edition: .fifth).count == 1)
    }

    @Test func anyOtherRecordAnnouncesThemAsItWouldANewCustomer() throws {
        let others = [
            Merging.event(.purchase, "b", "o1", 100, on: 1), Merging.profile("b", on: 1, consent: true),
            Merging.profile("b", on: 1, region: "west", consent: false),
        ]
        for other in others {
            let alone = try events(after: [other])
            #expect(try alone.count == 1 && events(after: [optOut, other]) == alone)
        }
    }

    @Test func neitherAnEditNorItsUndoAnnouncesThem() throws {
        let (right, engine) = (try Merging.rules(), try Merging.engine([optOut]))
        let edited = try Merging.rules(lowest: "rare", lastEdit: LastEdit(revision: 1, rulesWithout: right))
        for rules in [edited, right] {
            engine.install(rules, limits: StateLimits())
            #expect(try engine.summaries() == [])
        }
    }

    @Test func aMergeAnnouncesThem() throws {
        let engine = try Merging.engine([optOut])
        engine.absorb(try Merging.engine([Merging.event(.purchase, "a", "o1", 100)]))
        #expect(try engine.summaries().count == 1 && engine.customers(on: "tier") == ["often": 0, "once": 1])
    }
}
