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
    package var isCompacted = false
    package var partitions: Int32?

    var match: FormatDetection.Match? { if case .found(let match)? = detection { match } else { nil } }

    var hasRecords: Bool {
        switch detection {
        case nil, .empty?: false
        default: true
        }
    }

    var isNative: Bool { chosenFormat.map { BuiltInFormats.traits(of: $0)?.isNative == true } ?? true }
    var isTracker: Bool {
        (match?.input.format ?? chosenFormat).flatMap(BuiltInFormats.traits)?.role == .tracker
    }
    var guessesFormat: Bool { chosenFormat == nil && !hasRecords }
    /// Whether the user must write a mapping before rfmd can read the topic.
    var needsMapping: Bool { chosenFormat == nil && hasRecords && match == nil }

    // MARK: The file

    /// `isReadDirectly` is true if the configuration has neither `identity` nor `erasure`.
    func lines(isReadDirectly: Bool) -> [String] {
        if needsMapping { return ["intake: true"] + Self.mappingSkeleton }
        let format = chosenFormat ?? "native"
        let input = match?.input ?? FormatTrial.Input(format: format, usesIntake: isCompacted || !isNative)
        let guessNote = guessesFormat ? "This format is a guess. " : ""
        let intakeNote =
            input.usesIntake
            ? "# The intake maps the records and repartitions them by customer."
            : isReadDirectly
                ? "# The records are read directly, so their Kafka key must be the customer id."
                : "# With 'identity' set, the records go through the intake, so they can have any Kafka key."
        let scaleNote = "# The scale is the column's number of decimal places. Check it against your database."
        let trashLines = input.format == "woocommerce" ? ["trashed_orders: remove"] : []
        return ["# \(guessNote)'rfmd formats' lists the built-in formats.", intakeNote] + input.lines
            + trashLines + (input.binaryAmountPath == nil ? [] : [scaleNote])
    }

    private static let mappingSkeleton = [
        "# Uncomment this mapping, and replace the paths with those of your records (docs/orders/mapping.md).",
        "# format: mapped", "# events:", "#   - type: purchase", "#     fields:", "#       order_id: /order/id",
        "#       customer_id: /customer/id", "#       amount: /order/total", "#       currency: /order/currency",
        "#       occurred_at: /order/created_at",
        "# # For clicks, use 'type: click', and name a session's id in 'anonymous', as that page's first example does.",
    ]

    // MARK: The explanation

    var findings: [String] {
        let assumption =
            chosenFormat.map { "The configuration expects the '\($0)' format." }
            ?? "The configuration expects native events (docs/orders/inputs.md), because --format was not given."
        switch detection {
        case nil: return ["No broker was contacted, because --brokers was not given. \(assumption)"]
        case .empty?:
            let intake = isCompacted ? " The events go through the intake, because the topic is compacted." : ""
            return ["The topic '\(topic)' has no records yet. \(assumption)\(intake)"]
        case .needsRegistry? where chosenFormat != nil:
            return ["\(assumption) The records in '\(topic)' need a schema registry: set schema_registry.url."]
        case .unknown? where chosenFormat != nil:
            return ["\(assumption) It cannot read the records in '\(topic)', so check them before you start rfmd."]
        case .needsRegistry?:
            return [
                "The records in '\(topic)' need a schema registry (as Avro records do), so their format is unknown. Set "
                    + "schema_registry.url in the file. Then set the input's format, such as debezium or jdbc, or fill "
                    + "in the commented-out mapping."
            ]
        case .unknown?:
            return [
                "No built-in format can read the records in '\(topic)'. The file has a commented-out mapping. Fill it in "
                    + "before you start rfmd (docs/orders/mapping.md)."
            ]
        case .found(let match)?: return describe(match)
        }
    }

    private func describe(_ match: FormatDetection.Match) -> [String] {
        let (input, trial) = (match.input, match.trial)
        let uncounted =
            trial.uncounted == 0
            ? "" : ", and \(trial.uncounted) more that rfmd does not count, such as unpaid orders or test orders"
        return [
            "The records in '\(topic)' are in the '\(input.format)' format. The sample has \(trial.events.counted("event"))\(uncounted).",
            match.intakeReason.map { "They go through the intake, because \($0)." },
            input.zone.map { "Their timestamps have no time zone, so they are read as local times in \($0)." },
            input.binaryAmountPath.map {
                "The amounts at \($0) are base64 decimals. The configuration assumes two decimal places; check that this is correct."
            },
            trial.rejections.first.map {
                "rfmd would reject \(trial.rejections.count.counted("record")) in the sample. The first error is: \($0.message)"
            },
            match.browserEvidence.map {
                "The customer id of some clicks is that of a session or a browser, because \($0). Mark these clicks as "
                    + "'anonymous', or each such id becomes a customer for ever (docs/orders/mapping.md#anonymous-clicks)."
            },
            match.alternatives.isEmpty
                ? nil
                : "The records can also be read as \(match.alternatives.joined(separator: " or ")); 'rfmd formats' describes each format.",
        ].compactMap(\.self)
    }
}
