// The configuration as written, with one struct per section and defaults filled in. The Config target converts it into
// the types that the components use.
//
// Customers are segmented by ladders. A ladder is an ordered list of segments, called rungs, and a move to a worse rung
// is a downgrade.
import Model

package struct Settings: Sendable {
    /// The name of the configuration file, for problems that are found after loading.
    package var file = ""
    package var files = ConfigurationFiles()
    package var instance: Located<String>?
    package var kafka = KafkaSettings()
    /// The absolute path of the folder with the embedded log, which takes the place of Kafka.
    package var data: Located<String>?
    package var schemaRegistry: RegistrySettings?
    /// The listen address and port for the daemon's health and metrics endpoints.
    package var listen: Located<String>?
    package var heartbeat: HeartbeatSettings?
    /// Nil unless the instances share their health and number their rules. It is nil on the embedded log.
    package var group: GroupSettings?
    package var cockpit = CockpitSettings()
    package var deliver = DeliverSettings()
    package var destinations: [DestinationSettings] = []
    package var receive = ReceiveSettings()
    package var pulls: [PullSettings] = []
    package var inputs: [InputSettings] = []
    package var identity: IdentitySettings?
    package var erasure: ErasureSettings?
    package var visitors: VisitorPolicy?
    /// The input to which rfmd's commands write merge and erasure requests. It exists only with `identity` or
    /// `erasure`. The Config target sets its topic name.
    package var requests: InputSettings?
    package var time = TimeSettings()
    package var money = MoneySettings()
    /// The first preset named in the file, which may be `none`. A preset is a predefined set of rules.
    package var preset: Located<String>?
    /// The presets' ladders, merged with the file's own.
    package var ladders: [LadderSettings] = []
    /// The presets' warnings, merged with the file's own.
    package var warnings: [WarningSettings] = []
    /// The presets' attributes, dimensions and actions, merged with the file's own.
    package var schema = PortraitSchema()
    /// The presets' tags, merged with the file's own.
    package var tags: [TagSettings] = []
    /// The automated campaigns.
    package var playbooks: [PlaybookSettings] = []
    /// The destinations of the file's own playbooks. Edits do not change which events a destination gets by default.
    package var playbookDestinations: Set<String> { Set(destinationConsents.keys) }
    /// The consents under which the file's playbooks send to each destination. Nil stands for all consents.
    var destinationConsents: [String: Set<String?>] = [:]
    /// The ladders, warnings, tags and playbooks as written, by name.
    package var definitions: [RuleSection: [String: Definition]] = [:]
    /// The names that the presets define, including those that the file replaces.
    var presetNames: [RuleSection: Set<String>] = [:]
    package var contact = ContactSettings()
    package var campaigns = CampaignsSettings()
    package var scores: ScoringSettings?
    /// How and how often the churn model is fitted to the shop's orders.
    package var fit = FitSettings()
    /// The two half-lives for the decay of click activity, in milliseconds.
    package var halfLives: [Int64] = [7 * 86_400_000, 28 * 86_400_000]
    package var outputs = OutputSettings()
    package var snapshots = SnapshotSettings()
    package var backup = BackupSettings()
    package var limits = LimitSettings()
    package var log = LogSettings()
    package var workers = 1
    /// The partition count of the topic that holds the converted events. It applies only if every input is converted
    /// (see `InputSettings.intake`).
    package var partitions: Int?
    package var emitFrom: EmitFrom?

    /// Whether every input must go through the intake, which is the stage that converts records to rfmd's native format
    /// and repartitions them. Only the intake tracks merged and erased ids.
    package var routesCustomers: Bool { identity != nil || erasure != nil }

    /// Where the topics are: the data folder or the brokers. It is empty in a configuration that only reads files.
    package var address: String { data?.value ?? kafka.bootstrap }

    package enum EmitFrom: Sendable, Equatable {
        case firstStart
        case earliest
        /// An RFC 3339 time. The Config target parses and validates it.
        case timestamp(String, FileLocation)
    }
}

package struct KafkaSettings: Sendable {
    package var bootstrap = ""
    package var group = "rfmd"
    /// The librdkafka properties, as strings.
    package var properties: [(name: String, value: Located<String>)] = []
    package var token: Located<TokenSettings>?
    /// The systemd credentials that were not read, because this process has no access to them.
    package var unreadCredentials: [Located<String>] = []
}

package struct InputSettings: Sendable {
    package enum Format: String, CaseIterable, Sendable {
        case native, mapped, cloudevents, segment, rudderstack, debezium
    }

    package enum FieldSource: Sendable {
        case pointer(Located<String>)
        case constant(Located<String>)
    }

    package var topic = Located("", location: FileLocation(line: 0, column: 0))
    package var format = Format.native
    /// Set if the intake converts this input's records to native events. The properties below apply only to inputs that
    /// bypass the intake, or that pass it because `identity` or `erasure` is configured.
    package var intake: IntakeSettings?
    /// True if the input passes the intake, but would be a valid direct input without `identity` and `erasure`.
    package var hasDirectMapping = false
    /// Whether the input says `intake: false`, and does not merely bypass the intake by default.
    package var declinesIntake = false
    /// The source of the value that identifies a record's kind.
    package var kindSelector: FieldSource?
    /// The record values that identify each kind of event, keyed by the name of the kind, such as `purchase`.
    package var kinds: [String: [Located<String>]] = [:]
    /// The source of each field, keyed by the field names in docs/orders/inputs.md.
    package var fields: [String: FieldSource] = [:]
    /// One of `rfc3339`, `utc`, `s`, `ms` or `us`.
    package var timeUnit: String?
    package var amountsAreInMinorUnits = false
    package var addsToOrder = false
    /// The deduplication window for clicks, in milliseconds.
    package var clickDeduplicationMilliseconds: Int64 = 0
}

package struct TimeSettings: Sendable {
    package var zone = Located("UTC", location: FileLocation(line: 1, column: 1), key: "time.zone")
    package var usesEventClock = false
    /// How far in the future an event's time may be, in milliseconds.
    package var maxFuture: Int64 = 600_000
}

package struct MoneySettings: Sendable {
    package var currency = Located("USD", location: FileLocation(line: 1, column: 1))
    package var rates: [(currency: Located<String>, rate: Located<String>)] = []
}

package struct LadderSettings: Sendable {
    package struct Rung: Sendable {
        package var name: String
        package var labels: [String: String]
        package var when: Located<String>?
        package var location: FileLocation
        package var rank: Int?
        package var isLost: Bool?
    }

    package var name: Located<String>
    package var rungs: [Rung]
    /// How long a downgrade waits before it takes effect, in milliseconds.
    package var grace: Int64?
    /// The factor by which thresholds are loosened before a customer is downgraded, in thousandths
    /// (docs/rules/language.md).
    package var margin: Int64?
    /// How long an unpaid or refunded order delays a downgrade, in milliseconds.
    package var hold: Int64?
}

package struct WarningSettings: Sendable {
    package var name: Located<String>
    package var severity: String
    package var when: Located<String>
    /// The minimum time before the warning can be raised again, in milliseconds. It starts when the warning is raised.
    package var cooldown: Int64?
    /// How long an unpaid or refunded order delays the warning, in milliseconds.
    package var hold: Int64?
    /// Whether the warning is raised at most once between two orders.
    package var isOncePerSilence = false
}

package struct TagSettings: Sendable {
    package var name: Located<String>
    package var when: Located<String>
}

package struct OutputSettings: Sendable {
    package enum Format: String, CaseIterable, Sendable { case structured, binary }

    /// The configured topic names, keyed by the name of a ladder or of another output, such as `warnings`,
    /// `dead_letters` or `journal`.
    package var topics: [String: Located<String>] = [:]
    /// The name that precedes the default name of each topic, as in `staging.rfm.journal`.
    package var prefix: String?
    package var format = Format.structured
    package var writesProfiles = false
}

package struct LimitSettings: Sendable {
    /// The maximum number of customers in a shard (the state of one partition), or nil for the built-in maximum.
    package var customersPerShard: Int?
    /// The maximum size of a shard's state in bytes, or nil for no limit.
    package var bytesPerShard: Int?
}

package struct BackupSettings: Sendable {
    package var folder: String?
    package var keep = 7
}

package struct SnapshotSettings: Sendable {
    package static let defaultFolder = "/var/lib/rfmd/snapshots"
    package var folder = Located(defaultFolder, location: FileLocation(line: 1, column: 1), key: "snapshots.folder")
    /// The interval between snapshots, in milliseconds.
    package var interval: Int64 = 300_000
    package var keep = 2
    /// Whether copies of the snapshots are kept in a topic. It is false on the embedded log.
    package var isInKafka = false

    /// How many snapshots it takes until no older one is needed. The two copies in Kafka may lag one snapshot behind.
    package var generations: Int { isInKafka ? max(keep, 3) : keep }
}
