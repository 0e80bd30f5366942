// One input of the configuration that `rfmd init` writes, and the summary of what the command found in its topic. The
// input may go through the intake, the stage that maps records and repartitions them by customer.
import Codec
import Model
import Settings

package struct InputDraft {
    package let topic: String
    /// The value of --format.
    let chosenFormat: String?
    /// What the topic holds. It is nil if no broker was contacted.
    package var detection: FormatDetection?
    /// The local schema of the records, if they are Protobuf.
    package var protobuf: TopicSample.ProtobufFile?
    package var isCompacted = false
    package var partitions: Int32?

    package var reading: TopicReading? { if case .found(let reading)? = detection { reading } else { nil } }

    var hasRecords: Bool {
        switch detection {
        case nil, .empty?: false
        default: true
        }
    }

    var isNative: Bool { chosenFormat.map { BuiltInFormats.traits(of: $0)?.isNative == true } ?? true }
    var isTracker: Bool {
        (reading?.input.format ?? chosenFormat).flatMap(BuiltInFormats.traits)?.role == .tracker
            || reading?.guess.fields.linksBrowser == true
    }
    var guessesFormat: Bool { chosenFormat == nil && protobuf == nil && !hasRecords }

    /// Why rfmd must not start with this input, or nil if it may. It would use up the topic without reading it.
    var omission: String? {
        switch detection {
        case .found(let reading)?: reading.omission
        case .needsRegistry? where chosenFormat == nil: "the records need a schema registry"
        case .unreadable? where chosenFormat == nil: "rfmd cannot decode the records"
        case nil, .empty?: protobuf != nil && chosenFormat == nil ? "there were no records to draft it from" : nil
        case .needsRegistry?, .unreadable?: nil
        }
    }

    /// False if there is nothing to ask, as with rfmd's own events.
    package var needsConfirmation: Bool {
        guard let reading else { return false }
        let isNative = reading.format.flatMap { BuiltInFormats.traits(of: $0.format) }?.isNative == true
        return !isNative || reading.omission != nil || reading.doubts.contains(where: \.isQuestion)
    }

    /// True if the records are about the same orders as those of another topic.
    var sharesOrders: Bool { reading?.guess.answers.sharesOrders == true }

    // MARK: The file

    /// `isReadDirectly` is true if the configuration has neither `identity` nor `erasure`.
    func lines(isReadDirectly: Bool) -> [String] {
        let format = chosenFormat ?? (omission == nil ? "native" : "mapped")
        let input = reading?.input ?? FormatTrial.Input(format: format, usesIntake: isCompacted || !isNative)
        let marks = omission.map {
            ["unfinished: \(YAMLText.quoted($0))   # rfmd does not start until you remove this line"]
        }
        let common = (marks ?? []) + [protobuf?.line].compactMap(\.self)
        if input.format == "mapped" {
            return common + ["# docs/orders/mapping.md explains this mapping."] + input.lines
        }
        let guessNote = guessesFormat ? "This format is a guess. " : ""
        let intakeNote =
            input.usesIntake
            ? "# The intake maps the records and repartitions them by customer."
            : isReadDirectly
                ? "# The records are read directly, so their Kafka key must be the customer id."
                : "# With 'identity' set, the records go through the intake, so they can have any Kafka key."
        let trashLines = input.format == "woocommerce" ? ["trashed_orders: remove"] : []
        return common + ["# \(guessNote)'rfmd formats' lists the built-in formats.", intakeNote] + input.lines
            + trashLines
    }

    // MARK: The explanation

    package var findings: [String] {
        let assumption =
            chosenFormat.map { "The configuration expects the '\($0)' format." }
            ?? (protobuf == nil
                ? "The configuration expects native events (docs/orders/inputs.md), because --format was not given."
                : "A mapping can be drafted only from records.")
        switch detection {
        case nil: return ["No broker was contacted, because --brokers was not given. \(assumption)"]
        case .empty?:
            let intake = isCompacted ? " The events go through the intake, because the topic is compacted." : ""
            return ["The topic '\(topic)' has no records yet. \(assumption)\(intake)"]
        case .needsRegistry? where chosenFormat != nil:
            return ["\(assumption) The records in '\(topic)' need a schema registry: set schema_registry.url."]
        case .needsRegistry?:
            return [
                "The records in '\(topic)' need a schema registry, as Avro and Protobuf records do. Delete the file, and run "
                    + "this command again with --registry URL, or for Protobuf with --proto FILE."
            ]
        case .unreadable? where chosenFormat != nil:
            return ["\(assumption) It cannot read the records in '\(topic)', so check them before you start rfmd."]
        case .unreadable(let reason)?:
            let advice =
                protobuf == nil
                ? "If they are Protobuf, delete the file, and run this command again with --proto FILE."
                : "Delete the file, and check --proto and --message."
            return ["rfmd cannot decode the records in '\(topic)'\(reason.map { ": \($0)" } ?? ""). \(advice)"]
        case .found(let reading)?: return describe(reading)
        }
    }

    private func describe(_ reading: TopicReading) -> [String] {
        let input = reading.input
        return [
            reading.format == nil
                ? "The records in '\(topic)' are in no built-in format, so rfmd has drafted a mapping for them."
                : "The records in '\(topic)' are in the '\(input.format)' format.",
            reading.intakeReason.map { "They go through the intake, because \($0)." },
            input.zone.map { "Their timestamps have no time zone, so they are read as local times in \($0)." },
            reading.browserEvidence.map {
                "The customer id of some clicks is that of a session or a browser, because \($0). Mark these clicks as "
                    + "'anonymous', or each such id becomes a customer for ever (docs/orders/mapping.md#anonymous-clicks)."
            },
            reading.alternatives.isEmpty
                ? nil
                : "The records can also be read as \(reading.alternatives.joined(separator: " or ")); 'rfmd formats' describes each format.",
        ].compactMap(\.self)
    }

    /// What keeps rfmd from reading the whole sample.
    package var obstacles: [String] {
        // A doubt has already named the unknown kinds and statuses.
        let rejections = (reading?.trial?.rejections ?? []).filter {
            reading?.guess.unknownKinds.isEmpty == true || $0.reason != .noOrder && $0.unknownStatus == nil
        }
        return [
            rejections.first.map {
                "rfmd would reject \(rejections.count.counted("record")) of the sample. The first error is: \($0.message)"
            },
            omission.map { "The mapping is unfinished, because \($0). rfmd does not start with it." },
        ].compactMap(\.self)
    }

    /// The warnings for a user who has not confirmed how the topic is read.
    package var warnings: String {
        let doubts = (reading?.doubts ?? []).filter { !$0.isAnswered }
        return (doubts.map { ($0.remark, $0.line) } + obstacles.map { ($0, nil) }).map { text, line in
            MappingAdvice.advice("warning: \(topic): \(text)", line)
        }.joined()
    }
}
