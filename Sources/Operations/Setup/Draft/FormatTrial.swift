// Runs sampled records through the intake's mapper with one built-in format, and counts the outcomes. The intake is the
// mapping and repartition stage.
import Codec
import Config
import Import
import Intake
import Model
import Offline
import Settings
import Threads
import Worker

struct FormatTrial {
    /// The input settings that control how records are read.
    struct Input: Equatable {
        var format = "native"
        var usesIntake = true
        /// The time zone to assume for timestamps that do not specify one.
        var zone: String?
        /// The path to an amount encoded as a base64 decimal. The records do not include the scale, so it is assumed to
        /// be 2.
        var binaryAmountPath: String?

        /// The settings as YAML, one key per line.
        var lines: [String] {
            [
                "format: \(format)", usesIntake ? "intake: true" : nil, zone.map { "zone: \(YAMLText.quoted($0))" },
                binaryAmountPath.map { "fields: { amount: { at: \($0), scale: 2 } }" },
            ].compactMap(\.self)
        }

        /// Returns a configuration with only this input. It accepts every currency, so that no record is rejected
        /// because of its currency.
        func configuration(currency: String) throws(TextFailure) -> Configuration {
            let rates = FormatTrial.currencyCodes.filter { $0 != currency }.map { "\($0): 1" }
            let text = """
                inputs: [{ topic: sample, \(lines.joined(separator: ", ")) }]
                money: { currency: \(currency), rates: { \(rates.joined(separator: ", ")) } }
                preset: none
                """
            do throws(SettingsProblems) {
                return try Configuration.load(
                    text: Array(text.utf8), file: "format \(format)", origin: .operatorFile, usesTopics: false)
            } catch { throw TextFailure(text: error.text) }
        }
    }

    let input: Input
    /// The number of orders, refunds and clicks that count.
    private(set) var events = 0
    /// The number of records that the format understands but does not count, such as test orders and unpaid orders.
    private(set) var uncounted = 0
    private(set) var rejections: [Rejection] = []
    /// The number of events in each currency.
    private(set) var currencies: [String: Int] = [:]
    /// The paths where the format looked for an amount, if it rejected that amount for being a base64 decimal.
    private(set) var binaryAmountPaths: [String] = []

    var understood: Int { events + uncounted }
    /// Whether the format suits the sample: it understands some records, and at least as many as it rejects.
    var fits: Bool { understood > 0 && understood >= rejections.count }

    private static let currencyCodes: [String] = {
        let letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ".map(String.init)
        let pairs = letters.flatMap { first in letters.map { first + $0 } }
        return pairs.flatMap { pair in letters.map { pair + $0 } }.filter { Currencies.exponent($0) != nil }
    }()

    /// `currency` applies to amounts without a currency.
    init(_ input: Input, _ sample: TopicSample, currency: String) throws(TextFailure) {
        self.input = input
        let configuration = try input.configuration(currency: currency)
        let mapper = OfflineMapper(configuration.sources[0], owners: OrderOwnerIndex(isStored: false), nil)
        let decoder = RecordDecoder(.native(topic: "sample"), money: configuration.version.money)
        let (finder, now) = (PointerFinder(), TrustedClock().now())
        try sample.forEachRecord { record throws(TextFailure) in
            switch try mapper.read(record, now: now) {
            case .events:
                for event in mapper.mapper.events { count(event.json, decoder, finder) }
            case .skipped(.tombstone), .skipped(.noMatchingRule), .skipped(.skipRule), .waiting: break
            case .skipped: uncounted += 1
            case .rejected(let rejection): count(rejection)
            }
        }
    }

    private mutating func count(_ event: UnsafeRawBufferPointer, _ decoder: RecordDecoder, _ finder: PointerFinder) {
        switch decoder.decode(event) {
        case .event: events += 1
        case .skipped, .pendingOrder: uncounted += 1
        case .rejected(let rejection): return rejections.append(rejection)
        }
        if let code = finder.first(["/currency"], in: event)?.value { currencies[code.uppercased(), default: 0] += 1 }
    }

    private mutating func count(_ rejection: Rejection) {
        // A refund may refer to an order that precedes the sample. That says nothing about the format.
        if rejection.unknownOrder != nil { return }
        // This rejection means that the format recognised an erase request.
        if rejection.reason == .erasureOff {
            uncounted += 1
            return
        }
        rejections.append(rejection)
        if binaryAmountPaths.isEmpty, rejection.field == Field.amount.name,
            case .binaryAmount(let paths)? = rejection.cause
        {
            binaryAmountPaths = paths.filter { $0.wholeMatch(of: /\/[a-z_]+/) != nil }
        }
    }

    /// The well-known customer attributes, order dimensions and click actions. The built-in formats define paths for
    /// these.
    private static let wellKnownSchema = PortraitSchema.usual.adding(
        PortraitSchema(actions: ["view", "cart", "share", "review"]))

    /// Returns the well-known names for which `input` finds a usable value in the sample.
    static func wellKnownNames(_ input: Input, _ sample: TopicSample, currency: String) throws(TextFailure)
        -> PortraitSchema
    {
        var input = input
        input.usesIntake = true
        let configuration = try input.configuration(currency: currency)
        var source = configuration.sources[0]
        source.schema = wellKnownSchema
        let mapper = OfflineMapper(source, owners: OrderOwnerIndex(isStored: false), nil)
        let decoder = RecordDecoder(
            Mapping.native(topic: "sample").readingNativePortraits(wellKnownSchema), money: configuration.version.money,
            schema: wellKnownSchema)
        var (attributes, dimensions, actions) = (Set<Int>(), Set<Int>(), Set<Int>())
        let now = TrustedClock().now()
        try sample.forEachRecord { record throws(TextFailure) in
            guard case .events = try mapper.read(record, now: now) else { return }
            for event in mapper.mapper.events {
                guard case .event = decoder.decode(event.json) else { continue }
                for value in PortraitUpdate(decoder.event.pointee.portrait) {
                    switch value.kind {
                    case .text, .integer: attributes.insert(value.field)
                    case .dimension: dimensions.insert(value.field)
                    case .action: actions.insert(value.field)
                    case .cleared, .campaign, .arm, .anonymousCall, .namedAddress: break
                    }
                }
            }
        }
        return PortraitSchema(
            attributes: attributes.sorted().map { wellKnownSchema.attributes[$0] },
            dimensions: dimensions.sorted().map { wellKnownSchema.dimensions[$0] },
            actions: actions.sorted().map { wellKnownSchema.actions[$0] })
    }

    /// Returns the trial that reads the most events. A tie goes to the trial with the most uncounted records, then to
    /// the one with the fewest rejections, and then to the first in the list.
    static func best(_ trials: [FormatTrial]) -> FormatTrial? {
        trials.max { ($0.events, $0.uncounted, $1.rejections.count) < ($1.events, $1.uncounted, $0.rejections.count) }
    }
}
