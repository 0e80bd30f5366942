// Brings a shard's partition of the profiles topic in line with its state, where the engine's own changes do not.
//
// The engine publishes what changes while profiles are on. That is not enough after a restore, a recount or a rebuild,
// each of which starts a new genesis, or after a time with profiles off. For example, the topic may still hold a
// customer who was merged in that time. A repair has up to three steps, which `ProfileMarker.Step` names:
//
//   step    what happens                                           it ends when
//   wait    The shard publishes nothing.                           the shard has read its inputs
//   fill    The rules version is installed again, and its sweep    the version is installed
//           publishes every customer.
//   purge   The partition is scanned, and every key that is no     the last tombstone is in a batch
//           customer gets a tombstone.
//
// With erasure, a purge also empties a topic that was switched off. The marker is committed with each step, so a
// restart repeats only unfinished work.
import Codec
import Engine
import Model
import Threads

final class ProfileRepair {
    /// The search for stale keys, which are the keys that have a profile in the topic and should have none.
    private struct Scan {
        /// The last batch that was sealed before the scan. The scan waits for its commit, in order to see its profiles.
        let afterBatch: UInt64
        /// The offsets that remain to be read. It is nil until the first page has been read.
        var unread: Range<Int64>?
        var page: Mailbox<Result<ProfileKeyPage, TransportFailure>>?
        var retryAt = Int64.min
        var stale: Set<[UInt8]> = []
        /// The stale keys that still need a tombstone. It is nil until the whole partition has been read.
        var unwritten: ArraySlice<[UInt8]>?
    }

    private let shard: Shard
    private let session: SessionContext
    /// The marker as of the last sealed batch.
    private var storedMarker: ProfileMarker?
    private var marker: ProfileMarker
    /// The active and the configured version that `followVersion` saw last.
    private var followedVersions = (Digest.zero, Digest.zero)
    /// True if both of these versions write profiles.
    private var isOn = false
    private var erases = false
    private var scan: Scan?
    /// True if the partition had never been written when the shard was assigned, until `followVersion` has used that.
    private var wasEmpty = false

    init(_ shard: Shard, _ session: SessionContext) {
        (self.shard, self.session) = (shard, session)
        storedMarker = session.versions.profileMarkers[shard.index]
        marker = storedMarker ?? ProfileMarker()
    }

    private var isWithholding: Bool { marker.step == .wait || marker.step == .fill }
    private var newScan: Scan { Scan(afterBatch: shard.sealed.batch) }
    /// True if the rules version must be installed again, so that its sweep fills a recreated or renamed topic.
    ///
    /// The marker must be stored first. Even aborted profiles advance the partition's end offset, so after a crash
    /// only the marker would show that the partition still has to be filled.
    var needsSweep: Bool { marker.step == .fill && storedMarker == marker }
    /// True if the shard is idle, but a changed marker or the result of a scan waits for a batch.
    var needsBatch: Bool {
        let hasNewMarker = marker != storedMarker ?? ProfileMarker()
        let hasScanResult = !isWithholding && scan?.unwritten != nil
        return (hasNewMarker || hasScanResult) && shard.pending.isEmpty
    }
    var isReading: Bool { scan?.page != nil }

    func checkWhetherEmpty() throws(TransportFailure) {
        let partition = TopicPartition(topic: session.options.topics.profiles, partition: shard.index)
        try session.member.pollWhileBusy()
        wasEmpty = try retrying(session.member.pauseWhileBusy) { () throws(TransportFailure) in
            try session.reader.range(of: partition).end == 0
        }
    }

    /// Decides what the active and the configured version require. Call it before every live slice.
    func followVersion() {
        if marker.step == .wait && hasCaughtUp { marker.step = .fill }
        let target = session.targets.version(for: shard)
        let versions = (shard.versionDigest, target.digest)
        guard exchange(&followedVersions, with: versions) != versions else { return }
        let (configured, wasEmpty) = (target.version, exchange(&wasEmpty, with: false))
        isOn = configured.writesProfiles && shard.applier.version.writesProfiles
        erases = configured.erasesCustomers
        guard isOn || !marker.topic.isEmpty else { return }

        let old = marker
        marker.goal = goal(under: configured)
        if isOn { marker.topic = session.options.topics.profiles }
        let hasNewGoal = marker.goal != old.goal
        let hasNewTopic = isOn && (marker.topic != old.topic || wasEmpty)
        if hasNewGoal { scan = nil }
        // A shard that waits goes on waiting, because it will fill the new topic afterwards.
        if hasNewGoal || hasNewTopic && marker.step != .wait { marker.step = firstStep(hasNewGoal: hasNewGoal) }
        if marker.step == .purge { scan = scan ?? newScan }
    }

    private func goal(under configured: Version) -> ProfileMarker.Goal {
        if isOn { return .customers(genesis: "\(shard.genesis.id)") }
        return erases && !configured.writesProfiles ? .nobody : .anything
    }

    /// Returns the step at which a repair begins, after the goal or the topic has changed.
    private func firstStep(hasNewGoal: Bool) -> ProfileMarker.Step {
        switch marker.goal {
        case .anything: .done
        case .nobody: .purge
        // A restored shard publishes every customer anyway once it has read the records since the backup.
        case .customers where shard.engine.gapEnd != nil: .purge
        // A recount or a rebuild passes through states that are older than what the group has published.
        case .customers where hasNewGoal && !session.versions.profileMarkers.isEmpty: .wait
        case .customers where hasProfiles: .fill
        case .customers: .purge
        }
    }

    /// Ends the step `fill`. Call it whenever the shard has installed a version.
    func noteInstall() {
        followVersion()
        if marker.step == .fill { (marker.step, scan) = (.purge, newScan) }
    }

    /// Takes a page that has been read, or requests the next one if `mayRead`.
    func continueScan(committedBatch: UInt64, mayRead: @autoclosure () -> Bool) {
        guard let afterBatch = scan?.afterBatch, committedBatch >= afterBatch, scan?.unwritten == nil else { return }
        if let result = scan?.page?.take() {
            scan?.page = nil
            switch result {
            case .success(let page): add(page)
            case .failure(.missing) where !isOn: scan = nil
            case .failure(let failure):
                session.observe(.profilesUnreadable(shard: shard.index, reason: failure.text))
                scan?.retryAt = session.ports.clock.elapsed() + 2_000
            }
            return
        }
        guard mayRead(), scan?.unread != nil || mayBeginScan,
            session.ports.clock.elapsed() >= scan?.retryAt ?? 0
        else { return }
        let (partition, limit) = (TopicPartition(topic: marker.topic, partition: shard.index), pageSize)
        let executor = session.ports.executors.makeExecutor("profile-keys", .normal)
        scan?.page = Mailbox()
        executor.run { [page = scan?.page, unread = scan?.unread, ports = session.ports] in
            page?.put(
                Result { () throws(TransportFailure) in try ProfileKeyPage(partition, unread, limit: limit, ports) })
        }
        executor.end()
    }

    private var pageSize: Int { 50 + 5 * shard.bounds.recordsPerSlice }

    /// With profiles off, every key is stale whatever the shard's state, so the scan need not wait for it.
    private var mayBeginScan: Bool { !isOn || hasCaughtUp && hasWrittenEveryone }

    /// True if the shard has read its inputs. Until then, a key that is no customer may yet become one.
    private var hasCaughtUp: Bool {
        let now = session.ports.clock.now()
        return shard.engine.gapEnd == nil
            && shard.inputs.allSatisfy {
                $0.bufferedCount == 0
                    && $0.caughtUpAt(session.member.source.endOffset(of: $0.partition), wallTime: now) != nil
            }
    }

    /// True if no sweep, restore, import or merge still has profiles to write. The scan waits for that, because the
    /// sender takes the step `done` to mean that the topic has every customer.
    private var hasWrittenEveryone: Bool {
        shard.engine.isSettled && !shard.engine.isCatchingUp && !shard.engine.isAwaitingImport
            && shard.engine.suspendedCount == 0
    }

    private func isStale(_ key: [UInt8]) -> Bool { !isOn || !key.withUnsafeBytes(shard.engine.hasCustomer) }

    private var hasProfiles: Bool { isOn && shard.engine.customerCount > 0 }

    private func add(_ page: ProfileKeyPage) {
        for (key, isLive) in page.keys {
            if isLive && isStale(key) { scan?.stale.insert(key) } else { scan?.stale.remove(key) }
        }
        // The empty key stands for the tombstone that keeps compaction going (see `seal`).
        if !page.keys.isEmpty && !hasProfiles && erases { scan?.stale.insert([]) }
        scan?.unread = page.unread
        guard page.unread.isEmpty, let stale = scan?.stale else { return }
        scan?.unwritten = stale.sorted { $0.lexicographicallyPrecedes($1) }[...]
    }

    /// Seals the shard's batch, and adds the next tombstones and the marker.
    func seal() -> SealedBatch.Part {
        followVersion()
        // An operator may delete the topic as soon as the setting is off, so stop before that version is installed.
        if !isOn || isWithholding { shard.engine.trackProfiles(false) }
        if marker.topic.isEmpty { return shard.seal() }
        // A broker compacts erased ids away only after a later write has closed their segment. The intake sends a filler
        // record once per erasure period, and each one makes this shard write too. It rewrites one customer's profile.
        // A shard without profiles scans the partition instead, and if ids remain, writes a tombstone with an empty key.
        if shard.pending.hasFiller && erases && marker.goal != .anything {
            if hasProfiles { shard.engine.markAnyProfile() } else { scan = scan ?? newScan }
        }
        var part = shard.seal()
        if !isWithholding, let unwritten = scan?.unwritten {
            let written = Set(part.tombstones)
            part.tombstones += unwritten.prefix(pageSize).filter { isStale($0) && !written.contains($0) }
            part.profilesTopic = marker.topic
            scan?.unwritten = unwritten.dropFirst(pageSize)
            if unwritten.count <= pageSize { (marker.step, scan) = (.done, nil) }
        }
        marker.hasCustomers = shard.engine.customerCount > 0
        if exchange(&storedMarker, with: marker) != marker {
            part.profileMarker = VersionsRecord(.profileMarker(shard: shard.index), text: marker.text).encoded(
                group: session.options.group)
        }
        return part
    }
}
