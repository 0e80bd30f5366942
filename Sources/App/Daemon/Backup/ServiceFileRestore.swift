// Puts the files of the cockpit and the sender back, and fits their stored offsets to the cluster. An intact file that
// has survived is newer than its copy, and stays. Each step can be repeated after a kill.
import Cockpit
import Codec
import Config
import Delivery
import Feed
import Glibc
import History
import Intake
import Model
import Settings
import SnapshotStore
import TextIO
import Worker

package final class ServiceFileRestore {
    /// How the output topics relate to those at the time of the backup.
    package enum Outputs {
        /// The topics for which the closure is true were recreated, or are on another cluster.
        case replaced((String) -> Bool)
        /// All topics are on another cluster, to which the unread events were copied.
        case moved
    }

    /// Maps one reader's `positions` to its offsets in the topics that have moved or were renamed.
    package typealias Translation = ([TopicPartition: Int64]) -> [TopicPartition: Int64]

    private let configuration: Configuration
    private let files: [ServiceFile]
    /// Marks a file whose offsets already belong to this cluster.
    private let cluster: String
    private let scratch: ScratchFolder
    /// Distinguishes the files that this run sets aside from those of earlier runs.
    private let label = CivilTime.text(TrustedClock.systemClocks().real).replacing(":", with: "_")
    /// The paths of the copies that will be put back, by name.
    private var staged: [String: String] = [:]
    /// One sentence for each file of the backup.
    package private(set) var plan: [String] = []
    /// The names that regain access. Only the lost files knew whether it was withdrawn after the backup.
    package private(set) var revivedTokens: [String] = []
    package private(set) var revivedUsers: [String] = []

    package init(_ configuration: Configuration, cluster: String) throws(TextFailure) {
        (self.configuration, files) = (configuration, ServiceFile.all(configuration.settings))
        self.cluster = "\(cluster) at \(configuration.settings.kafka.bootstrap)"
        scratch = try ScratchFolder()
    }

    /// Takes a file of the backup, and decides whether it is needed. This writes only to a temporary folder.
    package func stage(_ name: String, _ chunks: (ByteSink) throws(TextFailure) -> Void) throws(TextFailure) {
        guard let file = files.first(where: { $0.name == name }) else {
            return plan.append("\(name.debugDescription) is left out, because it belongs to no configured destination.")
        }
        let copy = "\(scratch.path)/\(plan.count)"
        try StreamFile.write(copy) { sink throws(TextFailure) in try chunks(sink) }
        guard let reason = try explaining(file, { try reasonToReplace(file, with: copy) }) else {
            unlink(copy)
            return plan.append("\(file.path) is intact, and stays.")
        }
        staged[name] = copy
        if file.kind == .users { revivedUsers = try UserStore(copy).all.compactMap(\.name) }
        if file.kind == .tokens {
            revivedTokens = try TokenStore(copy).names(missingFrom: try? TokenStore(file.path))
            return plan.append("\(file.path) \(reason), and gets \(revivedTokens.count.counted("token")) back.")
        }
        plan.append("\(file.path) \(reason), and is \(file.exists ? "replaced" : "restored").")
        if file.kind == .queue(deduplicates: false) {
            plan.append("Its messages since the backup may have been sent, and are set aside as in doubt.")
        }
    }

    private func reasonToReplace(_ file: ServiceFile, with copy: String) throws -> String? {
        guard file.exists else { return "is missing" }
        guard access(file.path, R_OK | W_OK) == 0 else { throw TextFailure(text: "run this as its owner or as root") }
        if file.kind == .tokens { return (try? TokenStore(file.path)) == nil ? "is damaged" : "is intact" }
        if file.kind == .users { return (try? UserStore(file.path))?.isEmpty == false ? nil : "is empty or damaged" }
        do throws(DatabaseFailure) {
            let database = try Database(store: file.path)
            try database.checkIntegrity()
            let saved = try Database(copy)
            if try database.identity() != saved.identity() { return "has started empty since the backup" }
            // A rehearsal leaves a file from an earlier backup, which this one does not descend from.
            guard let origin = try? database.number("SELECT max(at) FROM backups") else { return nil }
            let isOutdated = try saved.number("SELECT max(at) > ?1 AND NOT max(at = ?1) FROM backups", .number(origin))
            return isOutdated == 1 ? "comes from an older backup" : nil
        } catch {
            if error.isCorrupt { return "is damaged" }
            throw error
        }
    }

    package func checkServicesAreStopped() throws(TextFailure) {
        guard let file = files.first(where: { SenderLock.isHeld(in: $0.folder) }) else { return }
        throw TextFailure(text: "\(file.folder) is in use: stop the cockpit and the sender before a restore")
    }

    /// A damaged file without a copy is left to its service, which reports it.
    private var usableFiles: [ServiceFile] {
        files.filter { file in
            if staged[file.name] != nil { return true }
            if !file.exists || !file.isDatabase { return false }
            do throws(DatabaseFailure) { _ = try Database(store: file.path).storedOffsets() } catch {
                return !error.isCorrupt
            }
            return true
        }
    }

    /// The offsets in the former topics from which any file would continue.
    package func positions(isMove: Bool) throws(TextFailure) -> [TopicPartition: Set<Int64>] {
        var positions: [TopicPartition: Set<Int64>] = [:]
        for file in usableFiles where file.isDatabase {
            try explaining(file) {
                let database = try Database(staged[file.name] ?? file.path)
                if try isMove && staged[file.name] == nil && database.belongs(to: cluster) { return }
                let rows = try database.storedOffsets()
                for row in rows { positions[row.partition, default: []].insert(row.reachable(among: rows)) }
            }
        }
        return positions
    }

    /// Applies the published alert events to the copy of the open alerts, so that no episode begins or ends again.
    package func updateAlerts(of group: String, from events: () throws -> [[UInt8]]) throws {
        guard let file = files.first(where: { $0.kind == .alerts }), let copy = staged[file.name] else { return }
        let (store, document) = (try AlertStore(copy), Document())
        let groups = [group, configuration.settings.kafka.group].map { "/\($0.percentEncoded)" }
        var open = try store.openAlerts()
        for bytes in try events() {
            bytes.withUnsafeBytes {
                guard let event = EventEnvelope($0, document), case let data = event.data,
                    let source = event.root.string("source"), groups.contains(where: source.hasSuffix),
                    let name = data.string("alert"), let raisedAt = data.time("raised_at")
                else { return }
                open.removeAll { $0.name == name && $0.raisedAt <= raisedAt }
                guard event.kind == .alertRaised, !open.contains(where: { $0.name == name }) else { return }
                let ladder = data.string("ladder") ?? data.string("attribute")
                let rung = data.string("rung") ?? data.string("region")
                open.append(OpenAlert(name: name, raisedAt: raisedAt, ladder: ladder, rung: rung))
            }
        }
        try store.save(open: open, appending: [])
    }

    /// Call this last, before the daemon may start. `ends` has every partition of the output topics.
    package func apply(
        _ outputs: Outputs, ends: [TopicPartition: Int64], erased: ErasedList, now: Int64, translate: Translation
    )
        throws(TextFailure)
    {
        try checkServicesAreStopped()
        for file in usableFiles {
            try ServiceFile.createFolder(file.folder)
            let lock = try SenderLock(file.folder)
            defer { withExtendedLifetime(lock) {} }
            ServiceFile.handOver(SenderLock.path(in: file.folder), in: file.folder)
            try explaining(file) {
                if file.isDatabase { try adjust(file, outputs, translate, ends: ends, now: now) }
                if let copy = staged[file.name] {
                    if !erased.isEmpty { try remove(erased, from: copy, file.kind, now: now) }
                    try install(copy, as: file)
                }
                // The sender recognises a queue by the lock file that this creates.
                if case .queue = file.kind { _ = try DeliveryQueue(file.path) }
            }
            for suffix in ["", ".lock"] { ServiceFile.handOver(file.path + suffix, in: file.folder) }
        }
    }

    private func adjust(
        _ file: ServiceFile, _ outputs: Outputs, _ translate: Translation, ends: [TopicPartition: Int64], now: Int64
    ) throws {
        let (path, isCopy) = (staged[file.name] ?? file.path, staged[file.name] != nil)
        let database = try Database(store: path)
        var rows = try database.storedOffsets()
        var lost: Set<String> = []
        let translated = Dictionary(grouping: rows, by: \.table).flatMap { table, own in
            translate(Dictionary(own.map { ($0.partition, $0.reachable(among: rows)) }) { $1 })
                .map { StoredOffset(table: table, partition: $0, next: $1) }
        }
        switch outputs {
        case .moved:
            if try !isCopy && database.belongs(to: cluster) { break }
            rows = rows.map { $0.moved(to: 0) } + translated
        case .replaced(let isReplaced):
            // A surviving file may have followed the new topic already, unless it has an offset beyond the end.
            lost = Set(rows.filter { isCopy || $0.next > ends[$0.partition] ?? 0 }.map(\.partition.topic))
                .filter(isReplaced)
            // The last row for a partition wins, so a file that already follows a renamed topic keeps its offsets.
            rows = translated + rows.map { lost.contains($0.partition.topic) ? $0.moved(to: 0) : $0 }
            lost.formUnion(lost.flatMap { translate([TopicPartition(topic: $0, partition: 0): 0]).keys.map(\.topic) })
            if file.kind == .history && rows.contains(where: { isReplaced($0.partition.topic) }) {
                try history(path).expectRepeats(after: now)
            }
        }
        if case .queue(let deduplicates) = file.kind {
            let queue = try DeliveryQueue(path)
            try queue.readFirst(below: ends)
            if lost.contains(configuration.outputs.actions) { try queue.expireActions() }
            if isCopy { try queue.noteRestore(deduplicates: deduplicates, now: now) }
        }
        if !translated.isEmpty { rows.removeAll { ends[$0.partition] == nil } }
        try database.store(rows, of: cluster)
    }

    private func history(_ path: String) throws -> HistoryStore { try HistoryStore(path, .init(days: 0, bytes: 0)) }

    private func remove(_ erased: ErasedList, from path: String, _ kind: ServiceFile.Kind, now: Int64) throws {
        let lookup: ErasureLookup = { [zone = configuration.version.zone] in erased.erasure(of: $0, in: zone) }
        switch kind {
        case .users, .tokens, .alerts, .segments: return
        case .ticks: try FollowUpStore(path).removeErased(lookup)
        case .history:
            let store = try history(path)
            try store.exclude(lookup)
            try store.removeErased()
        case .campaigns:
            let store = try CampaignStore(path)
            store.exclude(lookup)
            try store.removeErased()
        case .queue:
            guard var known = configuration.erasure.map(KnownErasures.init) else { return }
            (known.list, known.readAt) = (erased, now)
            try DeliveryQueue(path).sweep(known, now: now)
        }
        try Database(path).compact()
    }

    private func install(_ copy: String, as file: ServiceFile) throws {
        // Either side may know of a revocation: a file that a rehearsal has left is older than the backup.
        if file.kind == .tokens, let survivor = try? TokenStore(file.path) {
            return try survivor.merge(TokenStore(copy))
        }
        // Nothing would erase anybody from a file that a killed restore has left.
        for name in Files.names(inFolder: file.folder) ?? [] where name.hasSuffix(".tmp") {
            if "\(file.folder)/\(name)".hasPrefix("\(file.path).") { unlink("\(file.folder)/\(name)") }
        }
        try SetAsideCopy.make(of: file.path, label: label)
        try StreamFile.write(file.path) { sink throws(TextFailure) in try StreamFile.copy(copy, to: sink) }
    }

    private func explaining<Result>(_ file: ServiceFile, _ body: () throws -> Result) throws(TextFailure) -> Result {
        do { return try body() } catch { throw TextFailure(text: "\(file.path): \(ServiceFile.text(of: error))") }
    }
}
