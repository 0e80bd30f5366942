// Brings a shard's partition of the profiles topic in line with its state, where the engine's own changes do not.
//
// The engine deletes only the customers whom it removes while profiles are on. After a new genesis or a pause, the
// partition is therefore scanned, and every key that is no customer gets a tombstone. With erasure, a topic that was
// switched off is emptied in the same way. A `ProfileMarker` is committed with each step, so a restart repeats only
// unfinished work.
import Codec
import Engine
import Model

final class ProfileRepair {
    private struct Scan {
        /// The scan waits for this batch, the last that can hold a profile from before it.
        let afterBatch: UInt64
        /// Nil before the first page.
        var unread: Range<Int64>?
        var page: Mailbox<Result<ProfileKeyPage, TransportFailure>>?
        var retryAt = Int64.min
        var stale: Set<[UInt8]> = []
        /// The stale keys that remain to be written. It is nil until everything has been read.
        var unwritten: ArraySlice<[UInt8]>?
    }

    private let shard: Shard
    private let session: SessionContext
    private var storedMarker: ProfileMarker?
    private var marker: ProfileMarker
    private var followedVersions = (Digest.zero, Digest.zero)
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
    /// The marker goes first, because even aborted profiles would hide that the partition was empty.
    var needsSweep: Bool { marker.step == .fill && storedMarker == marker }
    var needsBatch: Bool {
        (marker != storedMarker ?? ProfileMarker() || !isWithholding && scan?.unwritten != nil) && shard.pending.isEmpty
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
        let versions = (shard.versionDigest, session.configuredVersion.digest)
        guard exchange(&followedVersions, with: versions) != versions else { return }
        let (configured, wasEmpty) = (session.configuredVersion.version, exchange(&wasEmpty, with: false))
        isOn = configured.writesProfiles && shard.applier.version.writesProfiles
        erases = configured.erasesCustomers
        guard isOn || !marker.topic.isEmpty else { return }
        let old = marker
        marker.goal =
            isOn
            ? .customers(genesis: "\(shard.genesis.id)") : erases && !configured.writesProfiles ? .nobody : .anything
        if isOn { marker.topic = session.options.topics.profiles }
        if marker.goal != old.goal { (marker.step, scan) = (marker.goal == .anything ? .done : .purge, nil) }
        if isOn && marker.step != .wait && (marker != old || wasEmpty) {
            // A recount or rebuild passes through states that are older than what the group has published.
            let isBehind = marker.goal != old.goal && !session.versions.profileMarkers.isEmpty
            // The end of a restore's gap rewrites everybody anyway.
            marker.step = shard.engine.gapEnd != nil ? .purge : isBehind ? .wait : hasProfiles ? .fill : .purge
        }
        if marker.step == .purge { scan = scan ?? newScan }
    }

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
        guard mayRead(), scan?.unread != nil || !isOn || hasCaughtUp && hasWrittenEveryone,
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

    /// Until the inputs have been read, a key that is no customer may yet become one.
    private var hasCaughtUp: Bool {
        let now = session.ports.clock.now()
        return shard.engine.gapEnd == nil
            && shard.inputs.allSatisfy {
                $0.bufferedCount == 0
                    && $0.caughtUpAt(session.member.source.endOffset(of: $0.partition), wallTime: now) != nil
            }
    }

    /// A sweep, a restore and a merge each write their profiles late. The end of a scan must mean that none is missing.
    private var hasWrittenEveryone: Bool {
        shard.engine.isSettled && !shard.engine.isCatchingUp && shard.engine.suspendedCount == 0
    }

    private func isStale(_ key: [UInt8]) -> Bool { !isOn || !key.withUnsafeBytes(shard.engine.hasCustomer) }

    private var hasProfiles: Bool { isOn && shard.engine.customerCount > 0 }

    private func add(_ page: ProfileKeyPage) {
        for (key, isLive) in page.keys {
            if isLive && isStale(key) { scan?.stale.insert(key) } else { scan?.stale.remove(key) }
        }
        if !page.keys.isEmpty && !hasProfiles && erases { scan?.stale.insert([]) }
        scan?.unread = page.unread
        guard page.unread.isEmpty, let stale = scan?.stale else { return }
        scan?.unwritten = stale.sorted { $0.lexicographicallyPrecedes($1) }[...]
    }

    /// Seals the shard's batch, and adds the next tombstones and the marker.
    func seal() -> SealedBatch.Part {
        followVersion()
        // The topic may be gone as soon as the setting is off, even if the shard has yet to install that version.
        if !isOn || isWithholding { shard.engine.trackProfiles(false) }
        if marker.topic.isEmpty { return shard.seal() }
        // A broker compacts erased ids away only if further writes close their segment. So each of the intake's periodic
        // fillers rewrites a profile. If there is none, a scan that still finds ids writes a tombstone with an empty key.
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
