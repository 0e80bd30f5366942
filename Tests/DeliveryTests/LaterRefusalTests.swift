// Tests that a queued message respects a refusal that reaches the contact ledger afterwards.
import Codec
import HTTPClient
import Intake
import Model
import Testing
import Worker

@testable import Delivery

extension KnownRefusals {
    /// Loads a refusal, or the grant that lifts one.
    func note(_ id: String, _ consent: String, at time: Int64, isRefusal: Bool = true) {
        let ledger = ContactLedger()
        for (time, isRefusal) in [(time - 1, true), (time, isRefusal)] {
            let history = ContactHistory(statements: [
                .init(consent, at: 1_700_000_000_000 + time, isRefusal: isRefusal)
            ])
            guard let record = Array(id.utf8).withUnsafeBytes({ ledger.add(history, for: $0, writer: "0") }) else {
                continue
            }
            VersionsRecord(key: record.key, value: record.value, group: "").map(load)
        }
    }
}

extension SenderSimulation {
    func watchRefusals(of consents: String...) throws -> KnownRefusals {
        let known = KnownRefusals(group: "")
        (refusals, destination.watchedConsents) = (known, consents)
        try restart()
        return known
    }

    func runReadingRefusals(seconds: Int) throws {
        for _ in 0..<seconds {
            refusals?.markRead(at: now)
            try run(for: 1_000)
        }
    }
}

@Suite struct LaterRefusalTests {
    @Test(arguments: [KindName.klaviyo, .webhook, .customWebhook], [false, true])
    func onlyThePauseOfARestoreHoldsMarketingEvents(kind: KindName, isRestore: Bool) throws {
        let simulation = try SenderSimulation(kind: kind)
        let known = try simulation.watchRefusals()
        #expect(simulation.destination.readsContactLedger == (kind != .webhook))
        var pause = ActionPause(group: "")
        let begun = isRestore ? pause.beginAfterRestore() : pause.begin()
        try simulation.add(0..<4, customers: 4)
        for (record, done) in [(begun, isRestore && kind != .webhook ? 0 : 4), (pause.confirmation, 4)] {
            VersionsRecord(key: record.key, value: record.value, group: "").map(known.load)
            try simulation.runReadingRefusals(seconds: 4)
            #expect(try simulation.queue.counts().done == done)
        }
    }

    /// The restored queue may hold the message of someone who was erased after the backup. Message 0 is from the backup,
    /// and message 1 is new.
    @Test func aMessageThatWasQueuedBeforeARestoreWaitsForTheErasures() throws {
        let simulation = try SenderSimulation(kind: .webhook)
        var erasures = KnownErasures(ErasurePolicy(within: 30 * CivilTime.millisecondsPerDay))
        simulation.erasures = { [unowned simulation] in
            erasures.readAt = simulation.now
            return erasures
        }
        try simulation.add(0..<1, customers: 2)
        try simulation.queue.noteRestore(deduplicates: true, now: simulation.now)
        let known = try simulation.watchRefusals()
        var pause = ActionPause(group: "")
        let begun = pause.beginAfterRestore()
        VersionsRecord(key: begun.key, value: begun.value, group: "").map(known.load)
        try simulation.runReadingRefusals(seconds: 4)
        #expect(simulation.bodies.isEmpty)

        try simulation.add(1..<2, customers: 2)
        try simulation.runReadingRefusals(seconds: 4)
        #expect(simulation.requests.map(\.number) == [1])

        VersionsRecord(key: pause.confirmation.key, value: pause.confirmation.value, group: "").map(known.load)
        try simulation.runReadingRefusals(seconds: 4)
        #expect(simulation.requests.map(\.number) == [1, 0])
    }

    @Test(arguments: [KindName.klaviyo, .webhook]) func onlyAMarketingSystemLosesTheEvent(kind: KindName) throws {
        let simulation = try SenderSimulation(kind: kind)
        let known = try simulation.watchRefusals(of: "mail")
        known.markRead(at: simulation.now - 11_000)
        known.note("c2", "mail", at: 1)
        try simulation.add(0..<4, customers: 4)
        try simulation.run(for: 2_000)
        #expect(simulation.bodies.isEmpty == kind.isMarketing)
        known.note("c1", "mail", at: 1)
        known.note("c3", "undeclared", at: 1)
        try simulation.runReadingRefusals(seconds: 4)
        let counts = try simulation.queue.counts()
        #expect([counts.done, counts.skipped] == (kind.isMarketing ? [2, 2] : [4, 0]))
        #expect(simulation.bodies.joined().contains(#""c1""#) != kind.isMarketing)
    }

    @Test(arguments: [false, true]) func aMissingACLHoldsMessagesOnlyWithBackups(isRequired: Bool) throws {
        let simulation = try SenderSimulation(kind: .klaviyo)
        let known = try simulation.watchRefusals()
        known.markRead(at: simulation.now, isDenied: true)
        known.isRequired = isRequired
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 2_000)
        #expect(simulation.bodies.isEmpty == isRequired)
        try simulation.runReadingRefusals(seconds: 3)
        #expect(try simulation.queue.counts().done == 1)
    }

    @Test func aGrantThatHasNotBeenReadYetIsAwaited() throws {
        let simulation = try SenderSimulation(kind: .klaviyo)
        let known = try simulation.watchRefusals(of: "mail")
        known.note("c0", "mail", at: 1)
        known.markRead(at: simulation.now - 1)
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 1_000)
        known.note("c0", "mail", at: 2, isRefusal: false)
        try simulation.runReadingRefusals(seconds: 3)
        #expect(try simulation.queue.counts().done == 1)
    }

    @Test func aDigestDoesNotListACustomerWhoRefusedSince() throws {
        let simulation = try SenderSimulation(kind: .wecom)
        simulation.respond = { _ in (.response(WebPool.Response(status: 200, body: Array(#"{"errcode":0}"#.utf8))), 10)
        }
        try simulation.watchRefusals(of: "mail").note("ann", "mail", at: 1)
        for id in ["ann", "bob"] {
            let json = """
                {"id":"\(id)","type":"rfm.churn.warning.raised.v1","time":"\(CivilTime.text(simulation.now))",\
                "data":{"customer_id":"\(id)","warning":"overdue"}}
                """
            let body = Array(json.utf8)
            let event = body.withUnsafeBytes { OutputEvent($0, Document()) }
            try simulation.queue.append([.init(try #require(event), body: body)], now: simulation.now)
        }
        try simulation.run(for: 40_000)
        #expect(["ann", "bob"].filter { simulation.bodies.joined().contains($0) } == ["bob"])
    }
}
