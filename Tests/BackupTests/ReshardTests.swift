// Tests that a restore's new shards hold the same customers as the backup's, however they are partitioned.
import Backup
import Codec
import Intake
import Model
import Rules
import TestSupport
import Testing
import Worker

@testable import Engine

struct ReshardTests {
    private let three = Partitioning(.murmur2, count: 3)
    private let one = Partitioning(.murmur2, count: 1)

    /// With an odd seed, the backup catches the shards before, in and after a sweep.
    @Test(arguments: UInt64(0)..<TestMode.choose(quick: 2, short: 24, long: 24))
    func customersAndTheirLaterEventsStayTheSame(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func anyPartitioning() -> Partitioning {
            Partitioning(random.next() % 2 == 0 ? .murmur2 : .crc32, count: 1 + Int32(random.next() % 8))
        }
        let old = anyPartitioning()
        let (twin, restored) = (try ReshardShop(old, seed: seed), try ReshardShop(old, seed: seed))
        for shop in [twin, restored] {
            shop.run(steps: 250)
            for index in shop.shards.indices where seed % 2 == 1 && (index + Int(seed)) % 3 > 0 {
                try shop.upgrade(index, customers: index % 2 == 0 ? 3 : .max)
            }
        }
        try restored.restore(as: seed < 4 ? old : anyPartitioning())
        for steps in [0, 250] {
            for shop in [twin, restored] {
                for index in shop.shards.indices where seed % 2 == 1 { try shop.upgrade(index) }
                shop.advance(by: 0)
                shop.run(steps: steps)
            }
            #expect(differences(twin.state, restored.state).isEmpty)
            #expect(differences(twin.effects, restored.effects).isEmpty)
        }
        #expect(
            twin.kinds.isSuperset(of: [.downgradePending, .tagEntered, .trialEntered, .actionDue, .customerMerged]))
    }

    @Test func shardsWithThreeRulesVersionsAreUnitedWithoutLosingAnEvent() throws {
        let (twin, restored) = (try ReshardShop(three), try ReshardShop(three))
        for shop in [twin, restored] {
            shop.run(steps: 250)
            try shop.upgrade(2)
            shop.effects = [:]
        }
        restored.shards[1].version.maxFuture += 1
        for index in 0..<2 { try twin.upgrade(index) }
        try restored.restore(as: one) { $0.prepare = { $1.beginCatchUp(restoredAt: twin.now, isComplete: true) } }
        restored.shards[0].engine.hasReadGap = true
        for shop in [twin, restored] { shop.advance(by: 0) }
        #expect(differences(twin.state, restored.state).isEmpty)
        #expect(differences(twin.effects.mapValues(\.count), restored.effects.mapValues(\.count)).isEmpty)
        #expect(twin.effects.count > 10)
    }

    private func differences<Key, Value: Equatable>(_ one: [Key: Value], _ other: [Key: Value]) -> [Key] {
        Set(one.keys).union(other.keys).filter { one[$0] != other[$0] }
    }

    @Test(arguments: [Int32(3), 5], [false, true]) func newerErasuresAndRefusalsWin(count: Int32, sweeps: Bool) throws {
        let shop = try ReshardShop(three)
        shop.run(steps: 250)
        if sweeps { try shop.upgrade(1, customers: 3) }
        let (ledger, ids) = (ContactLedger(), shop.state.keys)
        let refusal = ContactHistory(statements: [.init("mail", at: shop.now + 1, isRefusal: true)])
        for id in ids { Array(id.utf8).withUnsafeBytes { ledger.note(refusal, for: $0) } }
        let built = try shop.restore(as: Partitioning(.murmur2, count: count)) {
            $0.contacts = ledger
            $0.isErased = { $0.first == UInt8(ascii: "c") }
            $0.prepare = { #expect($1.effectCount == 0) }
        }
        #expect(shop.state.keys.sorted() == ids.filter { $0.first != "c" }.sorted())
        #expect(built.reduce(0) { $0 + $1.customers } == shop.shards.reduce(0) { $0 + $1.engine.customerCount })
        shop.advance(by: 0)
        for engine in shop.shards.map(\.engine) {
            for ordinal in 0..<engine.customerCount {
                #expect(engine.consents(of: ordinal)[engine.rules.consentFields[0]] == false)
                let isSuspended = CustomerReader(engine).isBeingMerged(ordinal)
                #expect(isSuspended || engine.playbookStates[ordinal].steps.allSatisfy { !$0.isAction })
            }
        }
    }

    @Test(arguments: KeyPartitioner.allCases) func theSurveyFindsThePartitioner(partitioner: KeyPartitioner) throws {
        let shop = try ReshardShop(Partitioning(partitioner, count: 3))
        shop.run(steps: 100)
        let survey = try shop.survey()
        #expect(survey.partitioners == [partitioner])
        for limits in [StateLimits(customers: 20), StateLimits(bytes: 5_000)] {
            #expect(try survey.change(to: shop.partitioning, limits: limits) == nil)
            let failure = #expect(throws: TextFailure.self) { try survey.change(to: one, limits: limits) }
            #expect(failure?.text.contains(limits.bytes == nil ? "customers_per_shard" : "bytes_per_shard") == true)
        }
    }

    @Test func aStateWithItsOwnHashKeyIsRestoredButNotSplit() throws {
        let shop = try ReshardShop(three, hasFixedHashKey: false)
        shop.run(steps: 50)
        #expect(throws: TextFailure.self) { try shop.restore(as: one) }
        for record in try shop.restore(as: three).map(\.record) {
            #expect(record.genesis.hashKey == shop.genesis.hashKey && record.genesis.id != shop.genesis.id)
            #expect(record.batch == 1 && record.offsets == ["in": 42] && record.genesis.emitFrom == 5)
        }
    }

    private func spend(_ shop: ReshardShop) -> Int64 {
        let reader = CustomerReader(shop.shards[0].engine)
        return (0..<reader.customerCount).reduce(0) { sum, ordinal in
            sum + reader.withCustomer(ordinal) { $0.spendTotal }
        }
    }

    @Test func aCustomerInSeveralShardsIsUnited() throws {
        let shop = try ReshardShop(three)
        for order in 0..<3 {
            Array("ann".utf8).withUnsafeBytes { shop.apply(.purchase, $0, order: order, units: 100, rate: 1) }
            shop.shards.append(shop.shards.removeFirst())
        }
        #expect(try shop.survey().partitioners.isEmpty)
        #expect(try shop.restore(as: one).map(\.customers) == [1])
        #expect(spend(shop) == 300)
    }

    #if SLOW_TESTS
    @Test func ordersBeyondAFullRateTableKeepTheirValue() throws {
        let (shop, rates) = (try ReshardShop(three), 2...Int64(Limits.paidRates + 50))
        for rate in rates { withUnsafeBytes(of: rate) { shop.apply(.purchase, $0, order: 0, units: 3, rate: rate) } }
        try shop.restore(as: one)
        for rate in rates { withUnsafeBytes(of: rate) { shop.apply(.refund, $0, order: 0, units: 1, rate: rate) } }
        #expect(spend(shop) == 2 * rates.reduce(0, +))
    }

    @Test func aShardOfManyChunksIsMoved() throws {
        let shop = try ReshardShop(one)
        for id in 0..<50_000 { withUnsafeBytes(of: id) { shop.apply(.purchase, $0, order: 0, units: 1, rate: 1) } }
        let built = try shop.restore(as: Partitioning(.crc32, count: 2))
        #expect(built.reduce(0) { $0 + $1.customers } == 50_000)
        #expect(try shop.survey().partitioners == [.crc32])
    }
    #endif
}
