// Chooses the built-in format and input settings that best match a sample of a topic. The intake is the stage that maps
// source records and repartitions them by customer. A topic that does not need the intake is read directly.
import Codec
import Config
import Intake
import Model
import Offline
import Settings
import Worker

package enum FormatDetection {
    /// The topic has no record with a value.
    case empty
    /// The records were written with a schema registry, and are not JSON.
    case needsRegistry
    /// No built-in format can read the records.
    case unknown
    case found(Match)

    package struct Match {
        var input: FormatTrial.Input
        var trial: FormatTrial
        /// Why native events need the intake. Nil if the events can be read directly, or are in another format.
        var intakeReason: String?
        /// Other system-specific formats that can also read the records.
        var alternatives: [String] = []
        /// The well-known customer attributes, order dimensions and click actions that the format finds in the records.
        var schema = PortraitSchema()

        /// What shows that the customer id of some clicks is that of a session or a browser.
        var browserEvidence: String?

        /// The currencies in the records, most frequent first.
        var currencies: [String] { trial.currencies.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map(\.key) }
    }

    /// The built-in formats without their aliases, in the order in which they win a tie. `sql` is left out,
    /// because it is meant for the rows that rfmd fetches itself.
    private static let candidates: [(name: String, traits: SourceTraits)] = {
        let names = BuiltInFormats.names.filter { BuiltInFormats.aliases[$0] == nil && $0 != "sql" }
        let all = names.compactMap { name in BuiltInFormats.traits(of: name).map { (name: name, traits: $0) } }
        return all.sorted { $0.traits.priority > $1.traits.priority }
    }()

    private static func formats(where condition: (SourceTraits) -> Bool) -> [String] {
        candidates.filter { condition($0.traits) }.map(\.name)
    }

    /// `currency` and `zone` are the shop's defaults for amounts without a currency and times without a zone. If
    /// `format` is given, no other format is tried.
    package init(_ sample: TopicSample, currency: String, zone: String, format: String? = nil) throws(TextFailure) {
        let values = sample.records.filter { $0.value?.isEmpty == false }
        if values.isEmpty {
            self = .empty
            return
        }
        func trials(_ formats: [String]) throws(TextFailure) -> [FormatTrial] {
            try formats.map { name throws(TextFailure) in
                try FormatDetection.trial(of: name, sample, currency: currency, zone: zone)
            }.filter(\.fits)
        }
        let systemTrials = try trials(format.map { [$0] } ?? Self.formats { $0.role != .database })
        // The formats for database rows accept many names for each field, so they also match many records that are
        // really in another format.
        let rowTrials = try trials(format == nil ? Self.formats { $0.role == .database } : [])
        let debezium = try FormatDetection.debeziumFormat(of: sample)
        let rows = rowTrials.first { $0.input.format == debezium } ?? FormatTrial.best(rowTrials)
        // A system-specific format such as Shopify's skips some records on purpose. It therefore beats a database row
        // format even if it understands only half as many records.
        let leading = FormatTrial.best(systemTrials.filter { 2 * $0.understood >= rows?.understood ?? 0 })
        guard let trial = leading ?? rows else {
            self = 2 * values.count(where: FormatDetection.needsRegistry) > values.count ? .needsRegistry : .unknown
            return
        }
        var match = Match(input: trial.input, trial: trial)
        if BuiltInFormats.traits(of: trial.input.format)?.isNative == true {
            match.intakeReason = try FormatDetection.intakeReason(trial, sample, currency: currency)
            match.input.usesIntake = match.intakeReason != nil
        } else {
            // Every other format keeps the intake, even if it could be read directly. Without the intake, `rfmd import
            // --send` would have no topic of native events to write to.
            match.alternatives = systemTrials.filter { $0.events > 0 && $0.input != trial.input }.map(\.input.format)
        }
        match.schema = try FormatTrial.wellKnownNames(match.input, sample, currency: currency)
        match.browserEvidence = try FormatDetection.inspect(match.input, sample, currency: currency).inspector.patterns
            .browserEvidence
        self = .found(match)
    }

    /// Tries a format, and keeps any extra setting that lets it read more records.
    private static func trial(
        of format: String, _ sample: TopicSample, currency: String, zone: String
    ) throws(TextFailure) -> FormatTrial {
        var best = try FormatTrial(.init(format: format), sample, currency: currency)
        func attempt(_ change: (inout FormatTrial.Input) -> Void) throws(TextFailure) {
            var input = best.input
            change(&input)
            let trial = try FormatTrial(input, sample, currency: currency)
            if trial.understood > best.understood { best = trial }
        }
        // Keep the zone even if it does not make more records readable. With the zone set, a record may be rejected for
        // a second reason, which the next step can fix.
        if best.rejections.contains(where: { $0.cause == .timeWithoutZone }) {
            var input = best.input
            input.zone = zone
            let trial = try FormatTrial(input, sample, currency: currency)
            if trial.understood >= best.understood { best = trial }
        }
        for path in best.binaryAmountPaths where best.input.binaryAmountPath == nil {
            try attempt { $0.binaryAmountPath = path }
            // A rejection reports only the record's first problem, so a missing zone and a base64 amount can hide each
            // other. Try both settings together.
            if best.input.zone == nil { try attempt { ($0.binaryAmountPath, $0.zone) = (path, zone) } }
        }
        return best
    }

    /// Returns the Debezium format that the records' metadata points to, if any. The database row formats often accept
    /// the same records, so counts alone cannot tell them apart.
    private static func debeziumFormat(of sample: TopicSample) throws(TextFailure) -> String? {
        let finder = PointerFinder()
        var holdsDocuments: Bool?
        try sample.forEachRecord { record in
            guard holdsDocuments == nil, let value = record.value else { return }
            let connector = finder.first(["/source/connector", "/payload/source/connector"], in: value)?.value
            if connector == "mongodb" || finder.first(["/_id"], in: value) != nil {
                holdsDocuments = true
            } else if connector != nil || finder.first(["/__op", "/__deleted", "/__source_ts_ms"], in: value) != nil {
                holdsDocuments = false
            }
        }
        return formats { $0.envelope == .debezium && $0.holdsDocuments == holdsDocuments }.first
    }

    /// Returns the reason that native events need the intake, or nil if they can be read directly.
    private static func intakeReason(
        _ trial: FormatTrial, _ sample: TopicSample, currency: String
    ) throws(TextFailure) -> String? {
        if sample.isCompacted { return "the topic is compacted" }
        if trial.input.zone != nil { return "their times have no zone" }
        let (inspector, events) = try inspect(.init(usesIntake: false), sample, currency: currency)
        if inspector.keyMismatches > 0 { return "their Kafka key is not the customer id" }
        return events < trial.events ? "some of them cannot be read directly" : nil
    }

    /// Reads the sample as `rfmd validate` does, and counts its events.
    private static func inspect(_ input: FormatTrial.Input, _ sample: TopicSample, currency: String) throws(TextFailure)
        -> (inspector: RecordInspector, events: Int)
    {
        let configuration = try input.configuration(currency: currency)
        let inspector = RecordInspector(
            configuration, OfflineInput(topic: "sample", source: configuration.sources.first, mappingIndex: 0))
        var events = 0
        try sample.forEachRecord { record throws(TextFailure) in
            for report in try inspector.reports(of: record) { if case .event = report.outcome { events += 1 } }
        }
        return (inspector, events)
    }

    private static func needsRegistry(_ record: CopiedRecord) -> Bool {
        guard let value = record.value else { return false }
        // A serializer identifies the schema either in a header or in a five-byte prefix that starts with a zero byte.
        let hasHeader = record.headers.contains { $0.name == "__value_schema_id" }
        guard hasHeader || (value.count > 5 && value[0] == 0) else { return false }
        return !value.dropFirst(hasHeader ? 0 : 5).starts(with: "{\"".utf8)
    }
}
