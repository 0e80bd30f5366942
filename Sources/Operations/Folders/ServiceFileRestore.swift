// Puts the files of the cockpit and the sender back, and fits their stored offsets to the cluster. Each step can be
// repeated after a kill.
import Backup
import Cockpit
import Codec
import Config
import Delivery
import Disk
import Feed
import Glibc
import History
import Intake
import Model
import Reporting
import Settings
import SnapshotStore
import TextIO
import Threads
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

    /// A user or a token.
    package struct Credential: Hashable, CustomStringConvertible {
        package let isToken: Bool
        package let name: String

        fileprivate init(_ file: ServiceFile, name: String) { (isToken, self.name) = (file.kind == .tokens, name) }

        package var description: String { "\(isToken ? "token" : "user") \(name.debugDescription)" }
    }

    private let configuration: Configuration
    package private(set) var survey: ServiceFileSurvey
    private var files: [ServiceFile] { survey.files }
    /// The name that is stored in a file once its offsets belong to this cluster, so that they are not translated
    /// twice.
    private let cluster: String
    private let scratch: ScratchFolder
    /// Distinguishes the files that this run sets aside from those of earlier runs.
    private let label = CivilTime.text(TrustedClock.systemClocks().real).replacing(":", with: "_")
    /// The paths of the copies that will be put back, by name.
    private var staged: [String: String] = [:]
    /// The names of the copies that come from the former configuration's folders, and so lack nothing.
    private var takenOver: Set<String> = []
    private var formerFolders: Set<String> = []
    /// What happens to the files of the backup, apart from those that are simply missing or intact.
    package private(set) var plan: [String] = []
    /// The files of the backup that have no place in this configuration.
    package private(set) var leftOut: [String] = []
    /// The users and tokens that had access at the backup, but may have lost it since. Only the lost files recorded
    /// that.
    package private(set) var doubtfulAccess: [Credential] = []
    /// Those of them that the operator has confirmed. The others come back without access.
    package var confirmedAccess: Set<Credential> = []

    package init(_ configuration: Configuration, cluster: String) throws(TextFailure) {
        (self.configuration, survey) = (configuration, ServiceFileSurvey(ServiceFile.all(configuration.settings)))
        self.cluster = "\(cluster) at \(configuration.settings.address)"
        scratch = try ScratchFolder()
    }

    /// Takes the files that the former configuration keeps in other folders, as if they had survived in the new ones. Call
    /// it before `stage`, with the time of the backup. This writes only to a temporary folder.
    package func takeOver(from former: Settings, at time: Int64) {
        // A repeated restore leaves alone what the first one has put in place. Users and tokens carry no mark, but
        // they were installed before the databases.
        let done = files.filter { $0.descends(fromBackupAt: time) }
        for old in ServiceFile.all(former) where old.exists {
            formerFolders.insert(old.folder)
            let isDone = done.contains { old.isDatabase ? $0.name == old.name : $0.service == old.service }
            if isDone || files.contains(where: { $0.path == old.path }) { continue }
            let copy = "\(scratch.path)/former-\(old.name.replacing("/", with: "-"))"
            do {
                if old.isDatabase {
                    try old.copyDatabase(to: copy, at: time)
                } else {
                    _ = try old.credentials(at: old.path)
                    try duplicate(old.path, as: copy)
                }
            } catch {
                plan.append("\(old.path) cannot be copied: \(ServiceFile.text(of: error)).")
                continue
            }
            guard let file = place(of: old.name, copy: copy) else { continue }
            survey.add(file, nil)
            staged[file.name] = copy
            takenOver.insert(file.name)
            let aside = " The present file is set aside as \(SetAsideCopy.path(of: file.path, label: label))."
            plan.append("\(file.path) is copied from \(old.folder).\(file.exists ? aside : "")")
        }
    }

    /// Takes a file of the backup, and decides whether it is needed. This writes only to a temporary folder.
    package func stage(_ name: String, _ chunks: (ByteSink) throws(TextFailure) -> Void) throws(TextFailure) {
        if takenOver.contains(name) || SavedConfiguration.owns(name) { return }
        let copy = "\(scratch.path)/\(name.percentEncoded)"
        try StreamFile.write(copy) { sink throws(TextFailure) in try chunks(sink) }
        guard let file = place(of: name, copy: copy) else {
            unlink(copy)
            return leftOut.append("\(name.debugDescription): its messages, because no such destination is configured")
        }
        let defect = try explaining(file) { try survey.add(file, copy: copy) }
        if let defect, defect != .missing { plan.append(sentence(about: file, defect)) }
        if defect == nil && file.isDatabase {
            unlink(copy)
            return
        }
        staged[name] = copy
        if !file.isDatabase { try explaining(file) { try findDoubtfulAccess(in: copy, of: file) } }
    }

    private func place(of name: String, copy: String) -> ServiceFile? {
        orphanedQueue(name, copy: copy) ?? files.first { $0.name == name }
    }

    /// Returns nil unless this file of the backup is the queue of a destination that is not configured.
    private func orphanedQueue(_ name: String, copy: String) -> ServiceFile? {
        let destination = String(name.drop { $0 != "/" }.dropFirst().dropLast(".db".count))
        guard name == DeliveryQueue.path(of: destination, in: ServiceFile.Service.sender.rawValue),
            DestinationSettings.isValid(name: destination),
            !configuration.settings.destinations.contains(where: { $0.name.value == destination })
        else { return nil }
        let kind = try? DeliveryQueue(copy).owner().kind
        return .queue(of: destination, kind: kind, in: configuration.settings.deliver.folder.value)
    }

    private func sentence(about file: ServiceFile, _ defect: ServiceFileSurvey.Defect) -> String {
        let cleanUp = configuration.erasure == nil ? "" : ", which \(file.service.title) deletes within erasure.within"
        return "\(file.path) \(defect.rawValue), and is replaced. "
            + "It is set aside as \(SetAsideCopy.path(of: file.path, label: label))\(cleanUp)."
    }

    /// Tries the restore of a file of users or tokens in the temporary folder, to see whose access it would withhold.
    private func findDoubtfulAccess(in copy: String, of file: ServiceFile) throws(TextFailure) {
        let (trial, isIntact) = ("\(copy).trial", survey.defects[file.name] == nil)
        if isIntact { try duplicate(file.path, as: trial) }
        let store = try file.credentials(at: trial)
        let unconfirmedBefore = store.unconfirmedNames
        try store.restore(from: copy, isCurrent: survey.isCurrent(file))
        if store.unconfirmedNames != unconfirmedBefore { survey.incomplete.insert(file.name) }
        // A name that was still unconfirmed at the backup had no access to keep.
        let hadAccess = try file.credentials(at: copy).confirmedNames
        doubtfulAccess += hadAccess.intersection(store.unconfirmedNames).sorted().map { Credential(file, name: $0) }
        for name in hadAccess.subtracting(store.confirmedNames).subtracting(store.unconfirmedNames).sorted() {
            plan.append("It no longer has the \(Credential(file, name: name)), which is not brought back.")
        }
    }

    package func checkServicesAreStopped() throws(TextFailure) {
        let folders = files.map(\.folder) + formerFolders.sorted()
        guard let folder = folders.first(where: SenderLock.isHeld) else { return }
        let services = configuration.settings.terms.describesCluster ? "the cockpit and the sender" : "rfmd"
        throw TextFailure(text: "\(folder) is in use: stop \(services) before a restore")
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

    /// Returns the entries into playbooks that the cockpit has recorded, if that record has survived.
    package func playbookEntries(after time: Int64) throws(TextFailure) -> [RecordedEntry] {
        guard let file = survey.survivingCampaigns else { return [] }
        return try explaining(file) {
            try CampaignStore.playbookMembers(in: file.path, enteredAfter: time).map { playbook, member in
                RecordedEntry(customer: member.customer, playbook: playbook, arm: member.arm, time: member.enteredAt)
            }
        }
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
        // Users and tokens go first. Once the databases are back, a repeated run cannot see that the folder was lost.
        for file in usableFiles.filter({ !$0.isDatabase }) + usableFiles.filter(\.isDatabase) {
            try ServiceFile.createFolder(file.folder)
            let lock = try SenderLock(file.folder)
            defer { withExtendedLifetime(lock) {} }
            FileOwner.handOver(SenderLock.path(in: file.folder), in: file.folder)
            try explaining(file) {
                if file.isDatabase { try adjust(file, outputs, translate, ends: ends, now: now) }
                if let copy = staged[file.name] {
                    if !erased.isEmpty { try remove(erased, from: copy, file.kind, now: now) }
                    try install(copy, as: file)
                }
                // The sender recognises a queue by the lock file that this creates.
                if case .queue = file.kind { _ = try DeliveryQueue(file.path) }
            }
            for suffix in ["", ".lock"] { FileOwner.handOver(file.path + suffix, in: file.folder) }
        }
    }

    private func adjust(
        _ file: ServiceFile, _ outputs: Outputs, _ translate: Translation, ends: [TopicPartition: Int64], now: Int64
    ) throws {
        let path = staged[file.name] ?? file.path
        let isCopy = staged[file.name] != nil && !takenOver.contains(file.name)
        let database = try Database(store: path)
        var rows = try database.storedOffsets()
        var lost: Set<String> = []
        var isMoved = false
        let translated = Dictionary(grouping: rows, by: \.table).flatMap { table, own in
            translate(Dictionary(own.map { ($0.partition, $0.reachable(among: rows)) }) { $1 })
                .map { StoredOffset(table: table, partition: $0, next: $1) }
        }
        switch outputs {
        case .moved:
            if try !isCopy && database.belongs(to: cluster) { break }
            (rows, isMoved) = (rows.map { $0.moved(to: 0) } + translated, true)
        case .replaced(let isReplaced):
            // A copy from the backup reads a replaced topic from its start. A surviving file may already have followed
            // the new topic, so it starts again only if one of its offsets is beyond the end.
            lost = Set(rows.filter { isCopy || $0.next > ends[$0.partition] ?? 0 }.map(\.partition.topic))
                .filter(isReplaced)
            // The last row for a partition wins, so a file that already follows a renamed topic keeps its offsets.
            rows = translated + rows.map { lost.contains($0.partition.topic) ? $0.moved(to: 0) : $0 }
            lost.formUnion(lost.flatMap { translate([TopicPartition(topic: $0, partition: 0): 0]).keys.map(\.topic) })
            if file.kind == .history && rows.contains(where: { isReplaced($0.partition.topic) }) {
                try history(path).expectRepeats(after: now)
            }
        }
        if case .queue(_, let deduplicates) = file.kind {
            let queue = try DeliveryQueue(path)
            try queue.readFirst(below: ends)
            if isMoved { try queue.forgetPosition() }
            try queue.forgetRecords(in: isMoved ? Set(rows.map(\.partition.topic)) : lost)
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
        case .users, .tokens, .alerts, .segments, .uploads: return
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
        // Delete the temporary files of a killed restore, because no erasure would ever reach them.
        for name in Files.names(inFolder: file.folder) ?? [] where name.hasSuffix(".tmp") {
            if "\(file.folder)/\(name)".hasPrefix("\(file.path).") { unlink("\(file.folder)/\(name)") }
        }
        let isTakenOver = takenOver.contains(file.name)
        if isTakenOver || survey.defects[file.name] != nil { try SetAsideCopy.make(of: file.path, label: label) }
        if isTakenOver || file.isDatabase { return try duplicate(copy, as: file.path) }
        let store = try file.credentials(at: file.path)
        try store.restore(from: copy, isCurrent: survey.isCurrent(file))
        for name in store.unconfirmedNames where confirmedAccess.contains(Credential(file, name: name)) {
            try store.confirm(name)
        }
    }

    private func duplicate(_ source: String, as path: String) throws(TextFailure) {
        try StreamFile.write(path) { sink throws(TextFailure) in try StreamFile.copy(source, to: sink) }
    }

    private func explaining<Result>(_ file: ServiceFile, _ body: () throws -> Result) throws(TextFailure) -> Result {
        do { return try body() } catch { throw TextFailure(text: "\(file.path): \(ServiceFile.text(of: error))") }
    }
}
