// Tests how the engine stores portraits, what rules read from them, and when tags change. A portrait consists of
// customer attributes, order dimensions and click actions.
import Glibc
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

private let day = CivilTime.millisecondsPerDay
private let start = CivilTime.day(year: 2026, month: 1, day: 5) * day

private let schema = PortraitSchema(
    attributes: [
        .init("region", .text), .init("born", .date), .init("points", .number), .init("marketing", .consent),
        .init("name", .contact),
    ], dimensions: ["category", "coupon"], actions: ["view", "cart"])

private func ruleset(_ tags: KeyValuePairs<String, String> = [:], _ schema: PortraitSchema = schema) throws -> Ruleset {
    try Ruleset(
        ladders: [], warnings: [], zone: .utc, currencyExponent: 2, halfLives: [7 * day, 28 * day], schema: schema,
        tags: tags.map { TagSource(name: $0, rule: $1) })
}

extension Event {
    /// Creates an event with portrait values, each written as `name=value`. An attribute without a value is cleared.
    fileprivate init(
        _ kind: EngineInput.Kind, _ id: String = "e", at time: Int64, _ values: [String] = [], customer: String = "c"
    ) {
        self.init(
            kind: kind, customer: customer, id: id, occurredAt: start + time, amount: kind == .refund ? nil : 1_000)
        let buffer = ByteBuffer()
        for pair in values {
            let (name, text) = (String(pair.prefix { $0 != "=" }), Array(pair.utf8.drop { $0 != 0x3D }.dropFirst()))
            text.withUnsafeBytes { text in
                if let field = schema.dimensions.firstIndex(of: name) {
                    buffer.appendPortraitValue(.dimension, field: field, text)
                } else if let field = schema.actions.firstIndex(of: name) {
                    buffer.appendPortraitValue(.action, field: field)
                } else if let field = schema.field(ofAttribute: name) {
                    if let integer = PortraitValue.integer(text, as: schema.attributes[field].type) {
                        withUnsafeBytes(of: integer) { buffer.appendPortraitValue(.integer, field: field, $0) }
                    } else {
                        buffer.appendPortraitValue(text.isEmpty ? .cleared : .text, field: field, text)
                    }
                }
            }
        }
        portrait = buffer.array
    }

    fileprivate func with(_ change: (inout Event) -> Void) -> Event {
        var event = self
        change(&event)
        return event
    }
}

extension Engine {
    fileprivate convenience init(_ rules: Ruleset, _ events: [Event] = [], limits: StateLimits = StateLimits()) {
        self.init(rules: rules, limits: limits, hashKey: 1)
        for event in events { event.apply(to: self) }
    }

    fileprivate func holds(_ condition: String) throws -> Bool {
        let query = try Query(.init(condition: condition), against: rules)
        let reader = CustomerReader(self, query, at: clock ?? 0)
        return withExtendedLifetime(reader) { query.matches(reader.features(0)) }
    }

    fileprivate func changes(until time: Int64) throws -> [String] {
        repeat { finishSlice(advancingTo: start + time) } while !isSettled
        return try takeChanges().map { "\($0.summary) \(CivilTime.text($0.decidedAt).prefix(16))" }
    }
}

@Suite struct PortraitTests {
    @Test(arguments: 0..<30 as Range<UInt64>) func theOrderOfProfilesDoesNotMatter(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let events = (0..<8 as Range<Int64>).map { number in
            let values = [
                "region=" + random.pick(["", "east", "west"]), "marketing=" + random.pick(["", "yes", "no"]),
            ]
            return Event(.profile, at: number * day, values.filter { _ in !random.one(in: 3) }).with {
                $0.isBackfill = random.one(in: 3)
            }
        }
        let engines = try [events, events.shuffled(using: &random)].map { Engine(try ruleset(), $0) }
        #expect(engines[0].stateDigest() == engines[1].stateDigest() && engines[0].size == engines[1].size)
    }

    @Test func rulesDistinguishUnicodeNormalisationForms() throws {
        let engine = Engine(try ruleset(), [Event(.profile, at: day, ["region=e\u{301}"])])
        #expect(try engine.holds("customer.region != '\u{E9}' && customer.region == 'e\u{301}'"))
    }

    @Test func onlyALaterLiveProfileEventUndoesAnOptOut() throws {
        let refusal = Event(.profile, at: day, ["marketing=no"])
        let later = [
            Event(.profile, at: 2 * day, ["marketing=yes"]).with { $0.isBackfill = true },
            Event(.profile, at: 2 * day, ["marketing="]),
            Event(.profile, at: 2 * day, ["marketing=implied"]), Event(.purchase, at: 2 * day, ["marketing=yes"]),
            Event(.profile, at: day, ["marketing=yes"]),
        ]
        for event in later {
            for events in [[refusal, event], [event, refusal]] {
                #expect(try Engine(ruleset(), events).holds("customer.marketing == false"))
            }
        }
        #expect(try Engine(ruleset(), [later[2]]).holds("customer.marketing"))
        #expect(
            try Engine(ruleset(), [refusal, Event(.profile, at: day + 1, ["marketing=yes"])]).holds(
                "customer.marketing"))
    }

    @Test func aProfileIsNotActivity() throws {
        let profile = Event(.profile, at: 30 * day, ["region=east"])
        for other in [Event(.purchase, at: 0), Event(.click, at: 0)] {
            for events in [[profile, other], [other, profile]] {
                #expect(try Engine(ruleset(), events).holds("idle == 30d"))
            }
        }
        #expect(try Engine(ruleset(), [Event(.profile, at: 10 * day), profile]).holds("idle == 20d"))
    }

    @Test func dimensionsFollowTheirOrders() throws {
        let engine = Engine(
            try ruleset(),
            [
                Event(.purchase, "a", at: 0, ["category=tea", "category=tea", "category=mug"]),
                Event(.purchase, "b", at: day + 23 * 3_600_000, ["category=mug", "coupon=X"]),
                Event(.purchase, "c", at: 2 * day, ["category=tea"]),
            ])
        for rule in [
            #"top(category, 30d) == "tea""#, #"orders(30d, category == "tea") == 2"#,
            #"orders(30d, category != "tea") == 1"#,
            #"spend(30d, category in ["mug", "x"]) == 20"#,
            "orders(30d, has(coupon) && hour >= 22 && weekday == 2) == 1",
            #"!(top(coupon, 1d) != "X") && top(category, 1d) != top(coupon, 30d)"#,
        ] { #expect(try engine.holds(rule), "\(rule)") }
        Event(.refund, "r", at: 3 * day).with { $0.order = "c" }.apply(to: engine)
        #expect(try engine.holds(#"top(category, 30d) == "mug""#))
        // A duplicate fills in missing dimensions, an additional order line adds values, and an order update replaces
        // them.
        #expect(Event(.purchase, "a", at: 0, ["category=lamp", "coupon=Y"]).apply(to: engine) == .duplicate)
        #expect(try engine.holds(#"orders(30d, category == "lamp") == 0 && orders(30d, coupon == "Y") == 1"#))
        Event(.purchase, "l", at: 0, ["category=lamp"]).with { ($0.order, $0.addsToOrder) = ("a", true) }.apply(
            to: engine)
        #expect(try engine.holds(#"orders(30d, category == "lamp" && category == "tea") == 1"#))
        Event(.order, "a", at: 0, ["category=vase"]).apply(to: engine)
        #expect(try engine.holds(#"orders(30d, category == "vase" && category != "tea" && has(coupon)) == 1"#))
        // The refunded order is kept for `ordered_since` until there is a later one.
        for id in ["d", "e"] { Event(.purchase, id, at: 500 * day).apply(to: engine) }
        #expect(engine.portraits.size == 0)
    }

    @Test func tagsChangeWhenOnlyTimePasses() throws {
        let engine = Engine(
            try ruleset([
                "adult": "years(customer.born) >= 18", "cart": #"since("cart") > 2h && clicks(3d, "cart") >= 2"#,
                "open": #"since_order > since("view")"#, "tea": #"top(category, 10d) == "tea""#,
            ]),
            [
                Event(.purchase, at: 0, ["born=2008-02-29", "category=tea"]), Event(.click, at: 0, ["cart"]),
                Event(.click, at: day, ["cart"]), Event(.click, at: day + 1, ["view"]),
            ])
        #expect(
            try engine.changes(until: 100 * day) == [
                "entered tea 2026-01-05T00:00", "entered open 2026-01-06T00:00", "entered cart 2026-01-06T02:00",
                "left cart 2026-01-08T00:00",
                "left tea 2026-01-15T00:00", "entered adult 2026-03-01T00:00",
            ])
    }

    @Test func aNewVersionKeepsValuesByNameAndType() throws {
        let old = try ruleset(["east": #"customer.region == "east""#, "rich": "customer.points > 1.25"])
        let events = [Event(.purchase, at: 0, ["region=east", "points=1.5", "name=N", "category=tea", "coupon=X"])]
        let engine = Engine(old, events)
        #expect(try engine.changes(until: 0).count == 2)
        let changed = PortraitSchema(
            attributes: [.init("name", .text), .init("points", .text), .init("region", .text)], dimensions: ["coupon"])
        let new = try ruleset(["any": "true", "east": #"customer.region == "east""#], changed)
        engine.install(new, limits: StateLimits())
        let rule = #"tagged("east") && !has(customer.name) && !has(customer.points) && top(coupon, 9d) == "X""#
        for copy in [try engine.restored(rules: new, oldRules: old), engine] {
            #expect(try copy.holds(rule))
            #expect(try copy.changes(until: 0) == ["left rich 2026-01-05T00:00", "entered any 2026-01-05T00:00"])
            #expect(try copy.holds(rule) && copy.portraits.size == 32 + 3 * 20 + 2 * 96 + 5)
        }
    }

    #if SLOW_TESTS
    @Test func limitsDropValuesButNeverAnOrderOrAConsent() throws {
        let wide = Event(.purchase, at: 0, (0...Limits.valuesPerOrder).map { "category=\($0)" })
        #expect(Engine(try ruleset(), [wide]).droppedPortraitValues == 1)
        let long = Event(.purchase, at: 0, Array(repeating: "category=tea", count: 2 * Limits.valuesPerOrder + 5))
        #expect(Engine(try ruleset(), [long]).droppedPortraitValues == 5)
        let engine = Engine(try ruleset(), limits: StateLimits(bytes: 200))
        #expect(
            Event(.purchase, at: 0, ["region=east", "marketing=no", "category=tea"]).apply(to: engine) == .accepted)
        #expect(
            try engine.droppedPortraitValues == 2 && engine.holds("customer.marketing == false && orders_total == 1"))
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func aRestoredEngineBehavesLikeTheOriginal(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let rules = try ruleset([
            "a": #"top(category, 30d) == "1""#, "b": #"clicks(90d, "cart") > 1 || customer.region == "2""#,
        ])
        var (engine, restored) = (Engine(rules), Engine(rules))
        for step in 0..<300 as Range<Int64> {
            let values = ["region", "name", "category", "category", "coupon"].filter { _ in random.one(in: 2) }
                .map { "\($0)=\(random.int(1...4))" }
            let event = Event(
                random.pick([.purchase, .order, .click, .profile]), "o\(random.int(1...60))",
                at: (3 * step - random.int64(0...9)) * day, values + [random.pick(schema.actions)],
                customer: "c\(random.int(1...4))")
            #expect(event.apply(to: engine) == event.apply(to: restored))
            #expect(try engine.takeChanges() == restored.takeChanges())
            if random.one(in: 20) { restored = try restored.restored(rules: rules) }
        }
        #expect(engine.stateDigest() == restored.stateDigest() && engine.size == restored.size)
        engine = try engine.restored(rules: rules)
        #expect(engine.size == restored.size)
    }
    #endif

    @Test func anEngineWithNoRemainingPortraitDataEqualsItsRestoredCopy() throws {
        let rules = try ruleset(["big": "spend_total > 15", "quiet": "idle > 10d"])
        let live = Engine(
            rules,
            [
                Event(.purchase, "a", at: 0), Event(.purchase, "b", at: 0),
                Event(.refund, "r", at: 0).with { $0.order = "b" },
            ])
        let restored = try live.restored(rules: rules)
        for engine in [live, restored] { Event(.click, at: 3 * day).apply(to: engine) }
        #expect(live.stateDigest() == restored.stateDigest())
    }

    @Test func clicksStayInOrderAfterAChangeOfZone() throws {
        let engine = Engine(try ruleset(), [Event(.click, at: -1, ["cart"]), Event(.click, at: 1, ["cart"])])
        let shifted = try Ruleset(
            ladders: [], warnings: [],
            zone: ZoneTable(name: "Asia/Shanghai", transitions: [], offsets: [8 * 3_600_000]),
            currencyExponent: 2, halfLives: [7 * day, 28 * day], schema: schema)
        engine.install(shifted, limits: StateLimits())
        Event(.click, at: 1, ["cart"]).apply(to: engine)
        _ = try engine.changes(until: 1)
        #expect(try engine.restored(rules: shifted).holds(#"clicks(1d, "cart") == 3"#))
    }

    @Test func aFullBudgetKeepsNoOutdatedText() throws {
        let engine = Engine(try ruleset(), [Event(.profile, at: 0, ["region=east", "name=Old"])])
        engine.install(engine.rules, limits: StateLimits(bytes: engine.size))
        Event(.profile, at: 1, ["region=west", "name=New"]).apply(to: engine)
        let reader = CustomerReader(engine)
        #expect(
            reader.portrait(of: 0).text(0) == nil && reader.portrait(of: 0).text(4)?.elementsEqual("New".utf8) == true)
    }

    @Test func aDamagedPortraitIsRefusedOrHarmless() throws {
        let rules = try ruleset([
            "a": #"years(customer.born) > 1 && top(category, 9d) == "tea" && clicks(9d, "cart") > 0"#
        ])
        let events = [
            Event(.purchase, at: 0, ["region=east", "born=2000-01-01", "points=2", "marketing=no", "category=tea"]),
            Event(.click, at: 0, ["cart"]),
        ]
        let (engine, header, customer) = (Engine(rules, events), ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        _ = engine.continueSnapshot(into: customer, limit: 1 << 20)
        var refused = 0
        for index in 0..<customer.count {
            for mask: UInt8 in [1, 0x80, 0xFF] {
                var bytes = customer.array
                bytes[index] ^= mask
                let copy = Engine(rules)
                try copy.restoreHeader(header.bytes, oldRules: nil)
                guard (try? bytes.withUnsafeBytes { try copy.restoreCustomers($0) }) != nil,
                    (try? copy.finishRestore()) != nil
                else {
                    refused += 1
                    continue
                }
                for event in events { event.apply(to: copy) }
                _ = try copy.changes(until: 400 * day)
            }
        }
        #expect(refused > customer.count)
    }

    /// Uses the example from docs/rules/portraits.md. Allocated memory is measured as the bytes that `malloc` has
    /// handed out, plus the block table.
    @Test func theSizeFormulaIsCloseToTheAllocatedMemory() throws {
        let names = (0..<5).map { PortraitSchema.Attribute("a\($0)", .text) }
        let engine = Engine(try ruleset([:], PortraitSchema(attributes: names, dimensions: ["category"])))
        let (update, customers) = (ByteBuffer(), 1_000)
        for field in 0..<5 {
            Array("text".utf8).withUnsafeBytes { update.appendPortraitValue(.text, field: field, $0) }
        }
        for text in ["a", "b", "c"] {
            Array(text.utf8).withUnsafeBytes { update.appendPortraitValue(.dimension, field: 0, $0) }
        }
        for number in 0..<10 * customers {
            Event(.purchase, "o\(number)", at: 0, customer: "c\(number % customers)").with {
                $0.portrait = update.array
            }
            .apply(to: engine)
        }
        #expect(engine.portraits.size == 732 * customers + 4 * 96 + 7)
        let allocated = (0..<customers).reduce(0) { total, ordinal in
            total + 16 + 8 + usableSize(UnsafeRawPointer(engine.portraits.items(ordinal).baseAddress))
        }
        #expect((732 * customers * 3 / 4...732 * customers).contains(allocated))
    }
}

@_silgen_name("malloc_usable_size") private func usableSize(_ pointer: UnsafeRawPointer?) -> Int
