// Defines and encodes a rules version: all the configuration that affects which events are emitted and which records
// are rejected. Versions are stored in the `rfm.versions` topic, and the journal (rfmd's recovery log) refers to them
// by digest.
import Model
import Rules

package enum ClockMode: UInt8, Sendable { case wall, event }

package struct Version: Sendable, Equatable {
    /// The `Engine.revision` of the program that created this version.
    package var engineNumber: UInt32
    /// That program's built-in limits that affect which records are accepted and which events are emitted, in the order
    /// listed in docs/development/formats/version.md.
    package var programLimits = Version.builtInLimits
    /// The customer segmentations. Each is an ordered list of segments, called rungs.
    package var ladders: [LadderSource]
    package var warnings: [WarningSource]
    /// The two half-lives of click activity in ms, shorter first.
    package var halfLives: [Int64]
    package var zone: ZoneTable
    package var clockMode: ClockMode
    /// How far in the future an event's time may be, in ms.
    package var maxFuture: Int64
    package var limits: StateLimits
    package var money: MoneyRules
    /// One mapping for each input topic, ordered by topic name.
    package var mappings: [Mapping]
    /// The `scores` section of the configuration, or nil if there is none.
    package var scores: ScoreSettings?
    /// The churn model and the statistics that were fitted to the shop's orders, together called a fit. It is nil if
    /// there is no fit or the rules do not use one.
    package var fit: Fit?
    /// True if an unpaid order of a known customer counts as customer activity (a "sign of life") and a refund does
    /// not. Earlier releases did the opposite. The flag is false only in the versions that those releases created, so
    /// that replaying their journal gives the same result.
    package var readsSignsOfLife = true
    package var edition = Edition.current
    package var schema = PortraitSchema()
    package var tags: [TagSource] = []
    package var playbooks: [PlaybookSource] = []
    package var contact = ContactPolicy()
    /// True if `identity` is configured. Its settings are not stored here, because only the stage that repartitions
    /// input records uses them.
    package var mergesCustomers = false
    /// True if `erasure` is configured. Its settings are not stored here either, for the same reason.
    package var erasesCustomers = false
    package var visitors: VisitorPolicy?
    /// True if `outputs.profiles` is on. It is stored here so that turning it on starts a sweep, which fills the topic.
    package var writesProfiles = false
    /// A window, in days, whose orders are retained although an edit removed it from the rules. 0 means none.
    package var keptWindow: UInt16 = 0
    /// True for a version of 0.4.0 that has a one-off campaign, a playbook that the cockpit can pause, or a limit in
    /// bytes. Release 0.5.0 corrects these features, but their old batches must replay with the same result. All other
    /// versions keep their digests.
    package var isUncorrected = false
    package var lastEdit: LastEdit?

    /// The stored form of `Rules.LastEdit`.
    package struct LastEdit: Sendable, Equatable {
        var revision: Int
        /// The encoded version without this edit.
        var without: [UInt8]

        package init(revision: Int, without: [UInt8]) { (self.revision, self.without) = (revision, without) }
    }

    package init(
        engineNumber: UInt32, ladders: [LadderSource], warnings: [WarningSource], halfLives: [Int64], zone: ZoneTable,
        clockMode: ClockMode, maxFuture: Int64, limits: StateLimits = StateLimits(), money: MoneyRules,
        mappings: [Mapping]
    ) {
        self.engineNumber = engineNumber
        self.ladders = ladders
        self.warnings = warnings
        self.halfLives = halfLives
        self.zone = zone
        self.clockMode = clockMode
        self.maxFuture = maxFuture
        self.limits = limits
        self.money = money
        self.mappings = mappings.map(\.withoutUnusedFields).sorted {
            $0.topic.utf8.lexicographicallyPrecedes($1.topic.utf8)
        }
    }

    package func ruleset() throws(RulesetProblem) -> Ruleset {
        try Ruleset(
            ladders: ladders, warnings: warnings, zone: zone, currencyExponent: money.exponent, halfLives: halfLives,
            scores: scores, fit: fit, readsSignsOfLife: readsSignsOfLife, schema: schema, tags: tags,
            playbooks: playbooks, contact: contact, mergesCustomers: mergesCustomers, edition: edition,
            visitors: visitors, keptWindow: Int(keptWindow), isUncorrected: isUncorrected,
            lastEdit: compiledLastEdit)
    }

    /// Nil unless the rules without the edit can read the state that these rules keep.
    private var compiledLastEdit: Rules.LastEdit? {
        guard let lastEdit, let without = lastEdit.without.withUnsafeBytes({ Version(encoded: $0) }),
            without.lastEdit == nil, (without.schema, without.zone, without.halfLives) == (schema, zone, halfLives),
            let rules = try? without.ruleset()
        else { return nil }
        return Rules.LastEdit(revision: lastEdit.revision, rulesWithout: rules)
    }

    package var retention: EntryRetention { EntryRetention(playbooks, contact) }

    /// Returns a copy of this version with a different fit.
    package func with(_ fit: Fit?) -> Version {
        var version = self
        version.fit = fit
        return version
    }

    /// The digest of `encoded`, which identifies the version.
    package var digest: Digest { Digest(of: encoded) }

    // MARK: Encoding (docs/development/formats/version.md)

    /// The lowest format that can hold this version, so that adding a format does not change existing digests. Format 2
    /// adds the state limits, and format 3 the tagged sections.
    private var format: UInt8 { hasSections ? 3 : limits != StateLimits() ? 2 : 1 }

    package var encoded: [UInt8] {
        let buffer = ByteBuffer(capacity: 4_096)
        buffer.append(format)
        buffer.append(engineNumber)
        if format >= 2 { for limit in [limits.customers, limits.bytes ?? 0] { buffer.append(Int64(limit)) } }
        for limit in programLimits { buffer.append(limit) }
        buffer.append(UInt32(ladders.count))
        for ladder in ladders {
            buffer.appendLengthPrefixed(ladder.name)
            buffer.append(UInt32(ladder.rungs.count))
            for rung in ladder.rungs {
                buffer.appendLengthPrefixed(rung.name)
                buffer.appendStrings(rung.labels.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] })
                buffer.appendStrings(rung.rule.map { [$0] } ?? [])
            }
        }
        buffer.append(UInt32(warnings.count))
        for warning in warnings {
            buffer.appendStrings([warning.name, warning.severity.rawValue, warning.rule])
            buffer.append(warning.cooldown)
        }
        buffer.appendIntegers(halfLives)
        buffer.appendLengthPrefixed(zone.name)
        buffer.appendIntegers(zone.transitions)
        buffer.appendIntegers(zone.offsets)
        buffer.append(clockMode.rawValue)
        buffer.append(maxFuture)
        buffer.appendLengthPrefixed(money.currency)
        buffer.append(UInt32(money.exponent))
        buffer.append(UInt32(money.rates.count))
        for (currency, rate) in money.rates.sorted(by: { $0.key < $1.key }) {
            buffer.appendLengthPrefixed(currency)
            buffer.appendIntegers([rate.rate.coefficient, Int64(rate.rate.scale), Int64(rate.exponent)])
        }
        buffer.append(UInt32(mappings.count))
        for mapping in mappings { mapping.append(to: buffer) }
        appendSections(to: buffer)
        return buffer.array
    }

    /// The built-in limits of this program. A release may raise the limits that bound the state but must never lower
    /// them, because a snapshot is checked against the limits of the program that reads it.
    package static let builtInLimits: [Int64] = [
        Int64(Limits.customersPerShard), Int64(Limits.entriesPerCustomer), Limits.spendMinorUnits,
        Limits.amountMinorUnits,
        Int64(Limits.customerIDBytes), Int64(Limits.eventIDBytes), Int64(Limits.jsonDepth), Limits.earliestTime,
        Limits.latestTime, Int64(Limits.deadlinesPerSlice), Int64(Limits.rolledUpOrders),
    ]

    /// Decodes the output of `encoded`. Returns nil if the bytes are corrupt or have an unknown format.
    package init?(encoded bytes: UnsafeRawBufferPointer) {
        do {
            var reader = ByteReader(bytes)
            let format: UInt8 = try reader.read()
            guard (1...3).contains(format) else { return nil }
            let engineNumber: UInt32 = try reader.read()
            var limits = StateLimits()
            if format >= 2 {
                let (customers, bytes) = (Int(try reader.read(Int64.self)), Int(try reader.read(Int64.self)))
                guard customers >= 0, bytes >= 0 else { return nil }
                limits = StateLimits(customers: customers, bytes: bytes == 0 ? nil : bytes)
            }
            var programLimits: [Int64] = []
            for _ in Version.builtInLimits { programLimits.append(try reader.read()) }
            var ladders: [LadderSource] = []
            for _ in 0..<(try reader.read(UInt32.self)) {
                let name = try reader.readString()
                var rungs: [LadderSource.Rung] = []
                for _ in 0..<(try reader.read(UInt32.self)) {
                    let rung = try reader.readString()
                    let labels = try reader.readStrings()
                    let rule = try reader.readStrings()
                    guard labels.count % 2 == 0, rule.count <= 1 else { return nil }
                    let pairs = stride(from: 0, to: labels.count, by: 2).map { (labels[$0], labels[$0 + 1]) }
                    rungs.append(.init(name: rung, labels: Dictionary(pairs) { $1 }, rule: rule.first))
                }
                ladders.append(LadderSource(name: name, rungs: rungs))
            }
            var warnings: [WarningSource] = []
            for _ in 0..<(try reader.read(UInt32.self)) {
                let texts = try reader.readStrings()
                guard texts.count == 3, let severity = WarningSource.Severity(rawValue: texts[1]) else { return nil }
                warnings.append(
                    WarningSource(name: texts[0], severity: severity, rule: texts[2], cooldown: try reader.read()))
            }
            let halfLives = try reader.readIntegers()
            let zoneName = try reader.readString()
            let transitions = try reader.readIntegers()
            let offsets = try reader.readIntegers()
            guard halfLives.count == 2, offsets.count == transitions.count + 1,
                zip(transitions, transitions.dropFirst()).allSatisfy({ $0 < $1 }),
                let clockMode = ClockMode(rawValue: try reader.read())
            else { return nil }
            let maxFuture: Int64 = try reader.read()
            let currency = try reader.readString()
            var money = MoneyRules(currency: currency, exponent: Int(try reader.read(UInt32.self)))
            for _ in 0..<(try reader.read(UInt32.self)) {
                let name = try reader.readString()
                let numbers = try reader.readIntegers()
                guard numbers.count == 3 else { return nil }
                money.rates[name] = .init(
                    rate: Decimal(coefficient: numbers[0], scale: Int(numbers[1])), exponent: Int(numbers[2]))
            }
            var mappings: [Mapping] = []
            for _ in 0..<(try reader.read(UInt32.self)) { mappings.append(try Mapping(&reader)) }
            self.init(
                engineNumber: engineNumber, ladders: ladders, warnings: warnings, halfLives: halfLives,
                zone: ZoneTable(name: zoneName, transitions: transitions, offsets: offsets), clockMode: clockMode,
                maxFuture: maxFuture, limits: limits, money: money, mappings: mappings)
            self.programLimits = programLimits
            try readSections(&reader)
            // Accept only the canonical encoding. Any other would give the same version a different digest.
            guard encoded.elementsEqual(bytes), isValid else { return nil }
        } catch { return nil }
    }
}

extension ByteBuffer {
    func appendStrings(_ texts: [String]) {
        append(UInt32(texts.count))
        for text in texts { appendLengthPrefixed(text) }
    }

    func appendIntegers(_ values: [Int64]) {
        append(UInt32(values.count))
        for value in values { append(value) }
    }
}

extension ByteReader {
    mutating func readStrings() throws(CorruptDataError) -> [String] {
        var texts: [String] = []
        for _ in 0..<(try read(UInt32.self)) { texts.append(try readString()) }
        return texts
    }

    mutating func readIntegers() throws(CorruptDataError) -> [Int64] {
        var values: [Int64] = []
        for _ in 0..<(try read(UInt32.self)) { values.append(try read()) }
        return values
    }
}

extension Mapping {
    fileprivate func append(to buffer: ByteBuffer) {
        buffer.appendLengthPrefixed(topic)
        buffer.appendSource(kindSource)
        buffer.appendStrings(kinds.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value.name] })
        append(Field.eventFields, to: buffer)
        buffer.appendStrings([timeUnit.rawValue] + (backfillPointer.map { [$0] } ?? []))
        buffer.appendStrings(backfillValues.sorted())
        buffer.appendStrings(skipPointers)
        buffer.appendStrings(skippedValues.sorted())
        // Trailing false flags are omitted, so that a mapping that predates these flags keeps its digest.
        var optionalFlags = [
            amountsAreInMinorUnits, listsProducts, ignoresPlaceholderAddresses, triesHeaderAfterPlaceholder,
        ]
        while optionalFlags.last == false { optionalFlags.removeLast() }
        buffer.appendIntegers(
            [
                addsToOrder ? 1 : 0, clickDeduplicationMilliseconds, kindsIgnoreCase ? 1 : 0,
                readsCloudEventHeaders ? 1 : 0,
            ]
                + optionalFlags.map { Int64($0 ? 1 : 0) })
        // For the same reason, the order fields are written only for mappings that read order updates.
        if readsOrders { append(Field.orderFields, to: buffer) }
    }

    private func append(_ fields: [Field], to buffer: ByteBuffer) {
        for field in fields {
            buffer.append(self.fields[field] == nil ? UInt8(0) : 1)
            if let source = self.fields[field] { buffer.appendSource(source) }
        }
    }

    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        let corruptData = ByteReader.CorruptDataError(offset: reader.offset)
        let topic = try reader.readString()
        let kindSource = try reader.readSource()
        let names = try reader.readStrings()
        var kinds: [String: Kind] = [:]
        for index in stride(from: 0, to: names.count - 1, by: 2) { kinds[names[index]] = Kind(name: names[index + 1]) }
        var fields: [Field: Source] = [:]
        for field in Field.eventFields where try reader.read(UInt8.self) == 1 {
            fields[field] = try reader.readSource()
        }
        let texts = try reader.readStrings()
        let backfillValues = try reader.readStrings()
        let skipPointers = try reader.readStrings()
        let skippedValues = try reader.readStrings()
        let numbers = try reader.readIntegers()
        guard let unit = texts.first.flatMap(TimeUnit.init), (4...8).contains(numbers.count) else { throw corruptData }
        if kinds.values.contains(.order) {
            for field in Field.orderFields where try reader.read(UInt8.self) == 1 {
                fields[field] = try reader.readSource()
            }
        }
        self.init(
            topic: topic, kindSource: kindSource, kinds: kinds, fields: fields, timeUnit: unit,
            addsToOrder: numbers[0] == 1,
            clickDeduplicationMilliseconds: numbers[1])
        backfillPointer = texts.count > 1 ? texts[1] : nil
        self.backfillValues = Set(backfillValues)
        self.skipPointers = skipPointers
        self.skippedValues = Set(skippedValues)
        kindsIgnoreCase = numbers[2] == 1
        readsCloudEventHeaders = numbers[3] == 1
        amountsAreInMinorUnits = numbers.count > 4 && numbers[4] == 1
        listsProducts = numbers.count > 5 && numbers[5] == 1
        ignoresPlaceholderAddresses = numbers.count > 6 && numbers[6] == 1
        triesHeaderAfterPlaceholder = numbers.count > 7 && numbers[7] == 1
    }
}

extension ByteBuffer {
    func appendSource(_ source: Mapping.Source) {
        switch source {
        case .pointers(let pointers):
            append(UInt8(0))
            appendStrings(pointers)
        case .constant(let text):
            append(UInt8(1))
            appendStrings([text])
        }
    }
}

extension ByteReader {
    mutating func readSource() throws(CorruptDataError) -> Mapping.Source {
        let isConstant = try read(UInt8.self) == 1
        let texts = try readStrings()
        return isConstant ? .constant(texts.first ?? "") : .pointers(texts)
    }
}
