// Caches compiled rules versions by their digest: the configured one, and the older ones that are needed to replay
// committed batches. It also tracks which of them have been written to the `rfm.versions` topic. A version includes its
// fit, which is the fitted churn model and the statistics that its rules use.
import Codec
import Intake
import Model
import Rules

/// A rules version that has been compiled and can be installed.
struct KnownVersion {
    let digest: Digest
    let version: Version
    let rules: Ruleset
    let bytes: [UInt8]
    let encoder: EventEncoder
}

/// A worker creates a new cache for each session, which lasts until the worker fails or stops. Only the worker's thread
/// uses the cache.
final class VersionCache {
    private let source: String
    private var known: [Digest: KnownVersion] = [:]
    /// The contents of `rfm.versions` when it was last read, by digest. An entry is only decoded when it is needed.
    var stored: [Digest: [UInt8]] = [:]
    /// The markers of `ProfileRepair` at that time, by shard.
    private(set) var profileMarkers: [Int32: ProfileMarker] = [:]
    private var written: Set<Digest> = []
    /// The configured rules version, both as given and with the edits and the active fit applied.
    private var configuredVersion: (given: KnownVersion, fitted: KnownVersion)?
    private(set) var editing: EditableRules?
    /// The state from which the edits and the active fit were chosen.
    private(set) var published: PublishedState?
    /// The pause that this worker has read or begun.
    private(set) var pause: ActionPause?

    /// `source` is the CloudEvents `source` attribute.
    init(source: String) { self.source = source }

    subscript(digest: Digest) -> KnownVersion? { known[digest] }

    /// The configured rules version with the active fit applied. Every shard, the customer state of one partition,
    /// should be running this version, unless it has newer rules (see `VersionTargets`).
    var configured: KnownVersion {
        guard let configuredVersion else { preconditionFailure("a follower has no configured rules version") }
        return configuredVersion.fitted
    }

    func setConfigured(_ version: Version, editing: EditableRules? = nil) throws(RulesetProblem) {
        let given = try add(version, bytes: version.encoded)
        let edited = published.flatMap { editing?.inForce($0).version(with: $0.fits) }
        var fitted =
            edited ?? published?.fits.inForce(for: (version, given.rules)).map { version.with($0.fit) } ?? version
        if published?.pause.dropsWaits == true { fitted.playbooks = [] }
        self.editing = editing
        configuredVersion = (given, try add(fitted, bytes: fitted.encoded))
    }

    /// Reselects the edits and the fit, if more of `rfm.versions` has been read since the last call.
    func refresh(from catalog: FitCatalog) {
        guard let current = catalog.current, current.end != published?.end, let given = configuredVersion?.given else {
            return
        }
        if pause == nil { pause = current.pause } else { pause?.add(current.pause) }
        let previous = exchange(&published, with: current)
        let keepsPlaybooks = previous?.pause.dropsWaits == current.pause.dropsWaits
        if previous?.fits == current.fits && previous?.edits == current.edits && keepsPlaybooks { return }
        do throws(RulesetProblem) { try setConfigured(given.version, editing: editing) } catch {
            preconditionFailure("rules that compile without a fit do not compile with one: \(error)")
        }
    }

    /// The stored versions of releases that had no contact ledger.
    var firstEditions: [Digest: Version] {
        stored.compactMapValues { $0.withUnsafeBytes { Version(encoded: $0) } }.filter { $0.value.edition == .first }
    }

    /// Pauses this worker's actions at once, and returns the record that pauses those of the others.
    func pauseActions(group: String) -> VersionsRecord.Encoded {
        var begun = pause ?? ActionPause(group: group)
        defer { pause = begun }
        return begun.begin()
    }

    /// Compiles and caches a rules version, and returns it. Throws if this build rejects the rules, which can happen
    /// even though another build accepted them.
    @discardableResult
    func add(_ version: Version, bytes: [UInt8]) throws(RulesetProblem) -> KnownVersion {
        let digest = Digest(of: bytes)
        if let cached = known[digest] { return cached }
        let rules = try version.ruleset()
        let entry = KnownVersion(
            digest: digest, version: version, rules: rules, bytes: bytes,
            encoder: EventEncoder(source: source, rules: rules, version: digest))
        known[digest] = entry
        return entry
    }

    /// Reads all of `rfm.versions`, up to the high watermark. Returns what it holds for `group`, and loads
    /// `ledger`.
    @discardableResult
    func readStored(
        _ topic: String, group: String, _ reader: any LogReader, ledger: ContactLedger? = nil,
        progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> PublishedState {
        (stored, profileMarkers) = ([:], [:])
        var published = PublishedState(group: group)
        let end = try reader.readVersions(topic, group: group, progress: progress) { record in
            published.add(record)
            ledger?.load(record)
            guard let value = record.value else { return }
            if case .profileMarker(let shard) = record.key { profileMarkers[shard] = ProfileMarker(value) }
            if case .rules(let digest) = record.key { stored[digest] = value }
        }
        published.end = end
        return published
    }

    /// Returns the versions in `digests` that the next batch must write to `rfm.versions`, and marks them as written. A
    /// session writes each version with the first batch that uses it. If that batch fails to commit, the session ends
    /// and the next session writes the version again.
    func takeUnwritten(_ digests: Set<Digest>) -> [KnownVersion] {
        let new = digests.subtracting(written).sorted { ($0.high, $0.low) < ($1.high, $1.low) }
        written.formUnion(digests)
        return new.compactMap { known[$0] }
    }
}
