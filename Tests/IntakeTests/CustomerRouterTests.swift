// Tests how `CustomerRouter` merges and erases customer ids, and how it stores its state.
//
// Each customer's state lives in one shard, which is the state of one partition, so a merge has to move state between
// shards. The router sends `leave` to the old id's shard, and `suspend` to the shard of the surviving id. The first
// shard replies with the old id's state on the relay topic, and the router forwards that state to the second shard in a
// `join`.
import Codec
import Model
import Testing

@testable import Intake
@testable import Worker

private func utf8(_ text: String) -> [UInt8] { Array(text.utf8) }

extension CustomerRouter {
    fileprivate convenience init(maxIDs: Int, erased: ErasedList = ErasedList()) {
        var (identity, erasure) = (IdentityPolicy(), ErasurePolicy(within: 30_000))
        (identity.maxIDs, erasure.maxPerHour) = (maxIDs, 2)
        self.init(identity: identity, erasure: erasure, erased: erased)
    }

    /// Returns a router that knows only what a restore copies from this one's topic of erased ids.
    fileprivate func restored() -> CustomerRouter {
        func load(_ records: [ErasedList.Record]) -> ErasedList {
            records.reduce(into: ErasedList()) { list, record in
                record.key.withUnsafeBytes { key in record.value.withUnsafeBytes { list.load(key: key, value: $0) } }
            }
        }
        var united = ErasedList()
        united.unite(with: load(takeChanges().erasedRecords))
        return CustomerRouter(maxIDs: 9, erased: load(united.records(missingFrom: ErasedList())))
    }

    private static func describe(_ output: Output) -> String {
        switch output {
        case .event(let event, let survivor):
            "event \(String(decoding: survivor ?? Array(event.customer), as: UTF8.self))"
        case .control(let record, let id, _):
            "\(record.kind) \(String(decoding: id, as: UTF8.self))\(record.isLast ? " last" : "")"
        }
    }

    /// Routes one event. `also` lists further ids of the same customer, from which the router infers merges. It counts
    /// such a merge as a link. Returns descriptions of the outputs, followed by the rejection's reason if there is one.
    @discardableResult
    fileprivate func send(
        _ kind: SourceMapping.Kind, _ id: String, also: [String] = [], into: String = "", at time: Int64 = 10,
        isWholePerson: Bool = false, now: Int64? = nil, attempt: String = "", delay: Int64 = 0
    ) -> [String] {
        var event = RecordMapper.Event(kind, index: 0, isBackfill: false)
        (event.time, event.isOrder, event.isWholePerson) = (time, kind == .purchase, isWholePerson)
        (event.also, event.into) = (also.map(utf8), utf8(into))
        var outputs: [String] = []
        let rejection = utf8(id).withUnsafeBytes { customer -> Rejection? in
            event.customer = customer
            return route([event], receivedAt: time + delay, now: now ?? time, attempt: utf8(attempt)) {
                outputs.append(CustomerRouter.describe($0))
            }
        }
        return outputs + (rejection.map { [$0.reason.name] } ?? [])
    }

    /// Simulates a shard that replies to merge `number` with the state of `id`. Returns descriptions of the outputs.
    fileprivate func relay(_ id: String, _ number: Int64?) -> [String] {
        var (state, outputs) = (ControlRecord(.state), [String]())
        state.merge = number ?? 0
        receive(state, of: utf8(id)) { outputs.append(CustomerRouter.describe($0)) }
        return outputs
    }
}

@Suite struct CustomerRouterTests {
    @Test func aSharedDeviceDoesNotMergeTwoAccounts() {
        let router = CustomerRouter(maxIDs: 9)
        #expect(router.send(.click, "a", also: ["k"]) == ["leave k", "suspend a", "event a"])
        #expect(router.send(.click, "b", also: ["k"]) == ["event b"])
        #expect(router.send(.click, "k") == ["event a"])
        router.send(.merge, "old", into: "c")
        #expect(router.send(.click, "b", also: ["c"]) == ["event b"])
        #expect(router.send(.click, "mail", also: ["account", "mail"]) == ["event mail"])
        #expect(router.counts.links == 1 && router.counts.refusedLinks == 2)
    }

    @Test func eachStateInAChainOfMergesReachesTheFinalSurvivorOnce() {
        let router = CustomerRouter(maxIDs: 3)
        router.send(.merge, "a", into: "b")
        #expect(router.send(.merge, "a", into: "c") == ["leave b", "suspend c"])
        #expect(router.send(.merge, "c", into: "a") == [])
        #expect(router.send(.merge, "d", into: "a") == ["limit_ids"])
        let open = router.aliases.openMerges
        let stored = AliasTable(router.takeChanges().aliases.compactMap { $0.alias })
        #expect(stored.openMerges == open && stored.survivor(of: utf8("a")) == utf8("c"))
        #expect(stored.aliases(of: utf8("c")) == [utf8("a"), utf8("b")] && stored.aliases(of: utf8("b")).isEmpty)
        #expect(router.relay("a", open[utf8("b")]) == [])
        #expect(router.relay("a", open[utf8("a")]) == ["join c"])
        #expect(router.relay("b", open[utf8("b")]) == ["join c last"])
        #expect(router.relay("b", open[utf8("b")]) == [])
    }

    @Test func anErasureEndsOpenMergesAndDropsEventsUntilANewOrder() {
        let router = CustomerRouter(maxIDs: 9)
        router.send(.merge, "a", into: "b")
        let number = router.aliases.openMerges[utf8("a")]
        #expect(router.send(.erase, "a") == ["erases_alias"])
        #expect(router.send(.erase, "a", isWholePerson: true) == ["erase b", "erase a"])
        #expect(router.relay("a", number) == [] && router.aliases.isEmpty)
        #expect(router.send(.merge, "late", into: "b", at: 9) == ["erase late"])
        #expect(router.send(.purchase, "b") == [] && router.send(.click, "b", at: 11) == [])
        #expect(router.send(.purchase, "b", at: 12) == ["event b"] && router.send(.click, "b", at: 13) == ["event b"])
        #expect(router.send(.erase, "b") == [])
    }

    @Test func erasuresAreLimitedPerHourAndMustBeEnabled() {
        let router = CustomerRouter(maxIDs: 9)
        #expect(["a", "b", "c"].flatMap { router.send(.erase, $0) } == ["erase a", "erase b", "limit_erasures"])
        #expect(router.send(.erase, "c", at: 3_600_010) == ["erase c"])
        router.erasure = nil
        #expect(router.send(.erase, "d") == ["erasure_off"])
    }

    @Test func anErasureUnderAWrongClockDoesNotUseUpTheLimit() {
        let (router, day) = (CustomerRouter(maxIDs: 9), Int64(86_400_000))
        router.send(.erase, "a", now: 400 * day)
        router.send(.erase, "b", now: day)
        #expect(router.send(.erase, "c", now: 2 * day) == ["erase c"])
    }

    @Test func aRequestOverTheLimitErasesNobodyWhenItIsReadAgain() {
        let first = CustomerRouter(maxIDs: 9)
        for id in ["a", "b", "c"] { first.send(.erase, id) }
        let (router, now) = (first.restored(), Int64(9_000_000))
        #expect(
            ["c", "a", "unread"].flatMap { router.send(.erase, $0, now: now) } == ["limit_erasures", "erase unread"])
        #expect(router.send(.erase, "c", now: now, attempt: "dlq[0]@0") == ["erase c"])
        #expect(router.send(.erase, "c", now: now) == [])
    }

    @Test func aDeclinedMergeErasesNobodyWhenItIsReadAgain() {
        let first = CustomerRouter(maxIDs: 1)
        #expect(first.send(.merge, "refused", into: "y", at: 1) == ["limit_ids"])
        first.send(.erase, "y", at: 2)
        #expect(first.send(.merge, "dropped", into: "y", at: 3) == [])
        first.send(.erase, "y", at: 4)
        let router = first.restored()
        #expect(router.send(.merge, "refused", into: "y", at: 1) == ["limit_ids"])
        #expect(router.send(.merge, "dropped", into: "y", at: 3) == [])
        #expect(router.send(.merge, "late", into: "y", at: 1) == ["erase late"])
    }

    @Test func anIDThatALateMergeErasedStaysErasedWhenItsOrdersAreReadAgain() {
        let first = CustomerRouter(maxIDs: 9)
        first.send(.erase, "y", at: 2)
        #expect(first.send(.purchase, "late", at: 3) == ["event late"])
        #expect(first.send(.merge, "late", into: "y", at: 1, now: 4, delay: 3) == ["erase late"])
        let router = first.restored()
        #expect(router.send(.purchase, "late", at: 3) == [])
        #expect(router.send(.purchase, "late", at: 5) == ["event late"])
    }

    /// The expected digests were computed with Python's `hashlib.blake2b(id, digest_size=16, key=salt)`.
    /// A restore from snapshots has the aliases from after the records that it reads again.
    @Test(arguments: [true, false]) func anOldRequestSparesTheSurvivorOfAReturnedID(isWholePerson: Bool) {
        let router = CustomerRouter(maxIDs: 9)
        router.send(.erase, "back", at: 10)
        router.send(.purchase, "back", at: 20)
        router.send(.merge, "back", into: "other", at: 30)
        router.position = ("shop", 0, 0, 10)
        #expect(router.send(.erase, "back", at: 10, isWholePerson: isWholePerson, now: 40) == [])
        router.position = ("shop", 0, 9, 50)
        #expect(router.send(.erase, "back", at: 50, isWholePerson: true) == ["erase other", "erase back"])
    }

    @Test func theErasedListHasAFixedFormat() {
        var list = ErasedList()
        for (key, value) in [
            ("salt", "0123456789abcdef"), ("ca74641bfb9fa9e17a965924b1bcc9f5", "5 6 9"), ("other", "1 2"),
        ] {
            utf8(key).withUnsafeBytes { key in utf8(value).withUnsafeBytes { list.load(key: key, value: $0) } }
        }
        #expect(list.count == 1 && list[utf8("c8")] == nil)
        #expect(list[utf8("c7")] == ErasedList.Erasure(cutoff: 5, erasedAt: 6, returnedAt: 9))
        #expect(list[utf8("c7")]?.covers(5) == true && list[utf8("c7")]?.covers(9) == false)
        let records = list.set(ErasedList.Erasure(cutoff: 1, erasedAt: 2, returnedAt: nil), for: utf8("客7"))
        #expect(records.map { $0.key } == [utf8("f5f954c52acac0523fde6b3cf5cd6785")])
        #expect(records.map { $0.value } == [utf8("1 2")])
    }

    @Test func stateRecordsRoundTrip() {
        let key = Digest(of: utf8("a"))
        let records: [IntakeStateRecord] = [
            .hasErased, .clock(-7), .alias(key: key, nil),
            .alias(key: key, AliasTable.Alias(id: utf8("a"), into: utf8("客 7"), isExplicit: true, openMerge: 12)),
            .alias(key: key, AliasTable.Alias(id: utf8("a"), into: utf8("b"), isExplicit: false, openMerge: nil)),
            .owner(source: "s/1", order: utf8("o/1"), customer: utf8("客7"), updatedAt: -4),
            .owner(source: "s", order: utf8("o"), customer: utf8("17"), updatedAt: nil),
        ]
        for record in records {
            let read = record.key.withUnsafeBytes { key -> IntakeStateRecord? in
                guard let value = record.value else { return IntakeStateRecord(key: key, value: nil) }
                return value.withUnsafeBytes { IntakeStateRecord(key: key, value: $0) }
            }
            #expect(read == record)
        }
    }
}
