// Tests that journal records and rules versions round-trip, and that no kind of corruption causes a crash. A journal
// record describes one committed batch. A rules version is the stored form of the configured rules, and is identified
// by its digest.
import Codec
import Model
import Rules
import TestSupport
import Testing

@Suite struct WireTests {
    /// The CloudEvents `source` is a URI reference, but a group name may contain any printable character.
    @Test(arguments: [
        ("rfmd-eu_1.~", "/rfmd/Xk2/rfmd-eu_1.~"), ("Läden 1", "/rfmd/Xk2/L%C3%A4den%201"),
        ("a/b%?#\"", "/rfmd/Xk2/a%2Fb%25%3F%23%22"),
    ])
    func theSourceIsAURIReference(group: String, source: String) {
        #expect(EventEncoder.source(cluster: "Xk2", group: group) == source)
    }

    private static func record(_ random: inout RandomSource) -> JournalRecord {
        func digest(_ random: inout RandomSource) -> Digest { Digest(high: random.next(), low: random.next()) }
        var genesis = Genesis(
            id: digest(&random), group: random.one(in: 2) ? "rfmd" : "群", createdAt: random.int64(0...1 << 42),
            emitFrom: random.one(in: 2) ? .min : 5, startOffsets: ["a": 0, "客": 17])
        if random.one(in: 2) {
            genesis.rebuiltOffsets = ["a": random.int64(0...99)]
            genesis.rebuiltUpTo = 12
        }
        var slices: [Slice] = []
        for _ in 0..<random.int(0...5) {
            let from = random.int64(0...1 << 50)
            var slice = Slice(
                version: digest(&random), wallTime: random.int64(0...1 << 42),
                caughtUpAt: random.one(in: 2) ? nil : random.int64(-5...1 << 42),
                ranges: [from..<from, from..<from + random.int64(0...1_000)])
            slice.installsVersion = random.one(in: 3)
            slices.append(slice)
        }
        var record = JournalRecord(
            genesis: genesis, shard: Int32(random.int(0...999)), batch: random.next(), slices: slices,
            offsets: ["b": 3, "a": 2],
            version: digest(&random), clock: random.one(in: 4) ? nil : random.int64(-9...1 << 42),
            effects: digest(&random))
        for topic in ["b", "a"] where random.one(in: 2) {
            record.lastRecords[topic] = RecordFingerprint(
                offset: 1, timestamp: random.one(in: 2) ? nil : random.int64(0...1 << 42), digest: digest(&random))
        }
        return record
    }

    #if SLOW_TESTS
    @Test(arguments: 0..<50)
    func journalRecordsAreReadBack(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        var record = WireTests.record(&random)
        let previous = Digest(high: random.next(), low: random.next())
        let bytes = record.seal(after: previous)
        let decoded = try #require(bytes.withUnsafeBytes { JournalRecord($0) }, "seed \(seed)")
        #expect(decoded == record)
        #expect(decoded.follows(previous))
        #expect(!decoded.follows(.zero))
        for length in 0..<bytes.count {
            #expect(
                Array(bytes[..<length]).withUnsafeBytes { JournalRecord($0) } == nil,
                "seed \(seed), truncated at \(length)")
        }
        #expect((bytes + [0]).withUnsafeBytes { JournalRecord($0) } == nil)
        for _ in 0..<200 {
            var damaged = bytes
            damaged[random.int(0...bytes.count - 1)] ^= 1 << UInt8(random.int(0...7))
            // Either the record does not parse, or the digest chain detects the corruption.
            let read = damaged.withUnsafeBytes { JournalRecord($0) }
            #expect(read.map { !$0.follows(previous) } ?? true, "seed \(seed)")
        }
    }
    #endif

    /// A record has one canonical encoding: its topics are sorted by name and appear once each.
    @Test(arguments: [("b", "a"), ("a", "a")])
    func nonCanonicalJournalRecordsAreRejected(first: String, second: String) throws {
        var record = JournalRecord(
            genesis: Genesis(id: .zero, group: "", createdAt: 0, emitFrom: 0, startOffsets: ["a": 0, "b": 0]), shard: 0,
            batch: 0,
            slices: [],
            offsets: [:], version: .zero, clock: nil, effects: .zero)
        var bytes = record.seal(after: .zero)
        // Skip the format, id, group, two timestamps and topic count. Each topic then has a length, a name and an
        // offset.
        let offset = 1 + 16 + 4 + 8 + 8 + 4
        try #require(bytes[offset + 4] == 0x61 && bytes[offset + 17] == 0x62)
        (bytes[offset + 4], bytes[offset + 17]) = (Array(first.utf8)[0], Array(second.utf8)[0])
        #expect(bytes.withUnsafeBytes { JournalRecord($0) } == nil)
    }

    private static func version() -> Version {
        var mapping = Mapping.segment(topic: "web")
        mapping.clickDeduplicationMilliseconds = 600_000
        var custom = Mapping(
            topic: "pos", kindSource: .constant("sale"), kinds: ["sale": .purchase],
            fields: [.eventID: .pointers(["/id", "/x"]), .currency: .constant("")], timeUnit: .microseconds,
            addsToOrder: true)
        custom.amountsAreInMinorUnits = true
        custom.backfillPointer = "/op"
        custom.backfillValues = ["r", "s"]
        return Version(
            engineNumber: 3, ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings,
            halfLives: [7 * 86_400_000, 28 * 86_400_000], zone: TestZones.backOverMidnight, clockMode: .event,
            maxFuture: 600_000,
            money: euro,
            mappings: [mapping, custom, .debezium(topic: "db"), .cloudEvents(topic: "ce"), .native(topic: "n")]
        ).asReleased
    }

    @Test func versionsAreReadBack() throws {
        let version = WireTests.version()
        let bytes = version.encoded
        let decoded = try #require(bytes.withUnsafeBytes { Version(encoded: $0) })
        #expect(decoded == version)
        #expect(decoded.digest == version.digest)
        #expect(decoded.mappings.map(\.topic) == ["ce", "db", "n", "pos", "web"])
        _ = try decoded.ruleset()
    }

    /// A rules version without configured limits keeps the digest that it had before limits were introduced.
    @Test(
        arguments: [
            (StateLimits(), 1), (StateLimits(customers: 5), 2), (StateLimits(bytes: 1 << 30), 2),
            (StateLimits(customers: 1, bytes: 1 << 20), 2),
        ] as [(StateLimits, UInt8)])
    func limitsAreReadBack(limits: StateLimits, format: UInt8) throws {
        var version = WireTests.version()
        version.limits = limits
        let bytes = version.encoded
        #expect(bytes[0] == format)
        let decoded = try #require(bytes.withUnsafeBytes { Version(encoded: $0) })
        #expect(decoded == version && decoded.digest == version.digest)
        // A version has one canonical encoding, so format 2 with the built-in limits of format 1 is invalid.
        var longer = WireTests.version().encoded
        longer[0] = 2
        longer.insert(contentsOf: [0, 0xE1, 0xF5, 0x05] + [UInt8](repeating: 0, count: 12), at: 5)
        #expect(longer.withUnsafeBytes { Version(encoded: $0) } == nil)
    }

    /// Every setting that can change an output event or a rejection is part of the digest.
    @Test func everyPartOfAVersionChangesItsDigest() {
        let changes: [(String, (inout Version) -> Void)] = [
            ("engine", { $0.engineNumber += 1 }), ("rule", { $0.ladders[0].rungs[0].rule = "true" }),
            ("label", { $0.ladders[0].rungs[0].labels["zh"] = "x" }), ("rung", { $0.ladders[1].rungs[2].name = "x" }),
            ("warning", { $0.warnings[0].cooldown += 1 }), ("severity", { $0.warnings[0].severity = .high }),
            ("half-lives", { $0.halfLives[1] += 1 }), ("zone", { $0.zone = TestZones.berlin }),
            ("clock", { $0.clockMode = .wall }),
            ("max_future", { $0.maxFuture += 1 }), ("currency", { $0.money.currency = "USD" }),
            ("exponent", { $0.money.exponent = 3 }),
            ("rate", { $0.money.rates["USD"]?.rate.coefficient += 1 }),
            ("same_order", { $0.mappings[0].addsToOrder.toggle() }),
            ("click_dedup", { $0.mappings[0].clickDeduplicationMilliseconds += 1 }),
            ("field", { $0.mappings[0].fields[.amount] = .constant("1") }),
            ("kind", { $0.mappings[3].kinds["sale"] = .click }), ("unit", { $0.mappings[0].timeUnit = .seconds }),
            ("amounts", { $0.mappings[0].amountsAreInMinorUnits = true }),
            ("addresses", { $0.mappings[0].ignoresPlaceholderAddresses = false }),
            ("subject", { $0.mappings[0].triesHeaderAfterPlaceholder = false }),
            ("topic", { $0.mappings[0].topic = "x" }), ("backfill", { $0.mappings[3].backfillValues = [] }),
            ("skipped", { $0.mappings[1].skippedValues = ["d"] }),
            ("skipped at", { $0.mappings[1].skipPointers = ["/op"] }),
            ("customers", { $0.limits.customers -= 1 }), ("bytes", { $0.limits.bytes = 1 << 20 }),
            ("both", { $0.limits = StateLimits(customers: 1 << 20, bytes: 1 << 30) }),
        ]
        var digests: Set<Digest> = [WireTests.version().digest]
        for (name, change) in changes {
            var version = WireTests.version()
            change(&version)
            #expect(digests.insert(version.digest).inserted, "\(name)")
        }
    }

    /// A mapping that reads no order updates keeps the digest that it had before order updates were introduced,
    /// regardless of the JSON paths that it configures for their fields.
    @Test func mappingsWithoutOrdersKeepTheirBytes() throws {
        func version(_ change: (inout Mapping) -> Void) -> Version {
            var mapping = Mapping.native(topic: "t").asReleased
            change(&mapping)
            return Version(
                engineNumber: 7, ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings,
                halfLives: [7 * 86_400_000, 28 * 86_400_000], zone: .utc, clockMode: .wall, maxFuture: 600_000,
                money: MoneyRules(currency: "USD", exponent: 2), mappings: [mapping]
            ).asReleased
        }
        let withoutOrderUpdates = version { $0.kinds["order"] = nil }
        #expect(withoutOrderUpdates.digest.description == "d427eb718d1135458e4a231e46fa73d5")
        #expect(withoutOrderUpdates.mappings[0].fields.count == 6)
        let withOrderUpdates = version { _ in }
        #expect(withOrderUpdates.digest != withoutOrderUpdates.digest)
        #expect(version { $0.fields[.returned] = .constant("0") }.digest != withOrderUpdates.digest)
        for version in [withOrderUpdates, withoutOrderUpdates] {
            #expect(version.encoded.withUnsafeBytes { Version(encoded: $0) } == version)
        }
    }

    #if SLOW_TESTS
    @Test func damagedVersionsAreRejected() {
        let bytes = WireTests.version().encoded
        for length in 0..<bytes.count {
            #expect(Array(bytes[..<length]).withUnsafeBytes { Version(encoded: $0) } == nil)
        }
        var random = RandomSource(seed: 9)
        let digest = WireTests.version().digest
        for _ in 0..<3_000 {
            var damaged = bytes
            for _ in 0..<random.int(1...4) {
                damaged[random.int(0...bytes.count - 1)] = UInt8.random(in: 0...255, using: &random)
            }
            let read = damaged.withUnsafeBytes { Version(encoded: $0) }
            #expect(damaged == bytes || read?.digest != digest)
        }
    }
    #endif
}
