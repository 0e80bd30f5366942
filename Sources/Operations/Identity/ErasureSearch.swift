// Searches for a customer id in every configured store that this machine can reach.
import Backup
import Config
import Delivery
import Engine
import Folders
import Glibc
import Intake
import KafkaTransport
import LocalLog
import Model
import Offline
import Queries
import SQLite
import Settings
import SnapshotStore
import TextIO
import Threads
import Worker

package struct ErasureSearch {
    private typealias Place = ErasureReport.Place

    private let configuration: Configuration
    private let reporter: Reporter
    private let outputs: OutputTopics
    private let matcher: IDMatcher
    /// Every topic that rfmd may have written, including those of features that have since been turned off.
    private let ownTopics: Set<String>
    private(set) var report: ErasureReport

    /// The wall-clock time in ms.
    package static var now: Int64 { TrustedClock.systemClocks().real }

    package init(_ configuration: Configuration, id: String, _ reporter: Reporter) {
        self.reporter = reporter
        (self.configuration, outputs) = (configuration, configuration.outputs)
        (matcher, report) = (IDMatcher(id), ErasureReport(id: id))
        let named = outputs.allOutputs(ladders: configuration.possibleLadders, using: .all, hasIntake: true)
        ownTopics = Set(named.map(\.topic) + [outputs.downgrades, outputs.alerts]).subtracting(
            configuration.inputTopics)
    }

    package mutating func run(logDirectories: [String]) -> ErasureReport {
        searchState()
        searchSnapshots()
        if let folder = configuration.settings.backup.folder { searchBackups(in: folder) }
        searchTopics()
        for folder in Set([configuration.settings.cockpit.folder.value, configuration.settings.deliver.folder.value])
            .sorted()
        {
            searchDatabases(in: folder)
        }
        for written in configuration.settings.destinations where written.kind == .postgres {
            searchTable(of: written.name.value)
        }
        for directory in logDirectories { searchSegments(in: directory) }
        let log = configuration.localLog()
        if let log { searchBytes(ofLog: log.path) }
        if logDirectories.isEmpty && log == nil {
            report.notSearched.append("the brokers' segment files: add --log-dir DIR on each broker")
        }
        if !matcher.isDistinctive {
            report.notSearched.append(
                "the raw bytes of databases, where an id shorter than \(IDMatcher.distinctiveBytes) bytes can occur by chance"
            )
        }
        let elsewhere = "subscribers, backups outside backup.folder, exported lists, logs and evidence files"
        report.notSearched +=
            log == nil
            ? ["snapshots, databases and segment files on other machines", "the shop's own topics, \(elsewhere)"]
            : [elsewhere]
        return report
    }

    /// Returns the sorted names in a folder. If the folder cannot be listed, adds the reason to the report and returns
    /// nil.
    private mutating func names(in folder: String, _ kind: ErasureReport.Place.Kind) -> [String]? {
        if let names = FileCalls.system.names(folder) { return names.sorted() }
        let code = errno
        if code == ENOENT && kind != .segment {
            report.notSearched.append("\(folder), which does not exist on this machine")
        } else {
            report.places.append(Place(kind: kind, name: folder, failure: String(cString: strerror(code))))
        }
        return nil
    }

    private mutating func searchState() {
        let name = "customer state (via the cockpit)"
        let cockpit = CockpitClient(configuration)
        switch LiveCustomer.find(report.id, cockpit) {
        case .found, .visitor: report.places.append(Place(kind: .state, name: name, hits: 1))
        case .absent: report.places.append(Place(kind: .state, name: name))
        case .unknown(let reason) where cockpit.isReachable:
            report.places.append(Place(kind: .state, name: name, failure: reason))
        case .unknown(let reason): report.notSearched.append("the daemon's current state: \(reason)")
        }
    }

    // MARK: Snapshots

    private mutating func searchSnapshots() {
        let (folder, group) = (configuration.settings.snapshots.folder.value, configuration.settings.kafka.group)
        guard names(in: folder, .snapshot) != nil else { return }
        do throws(SnapshotFailure) {
            var places = try SnapshotScan.files(in: folder, group: group).map { searchSnapshot($0, group: group) }
            for aside in SnapshotFolders(configuration.settings).aside {
                places += try SnapshotScan.files(in: aside, group: group).map { searchSnapshot($0, group: group) }
                let backups = names(in: aside, .backup)?.filter { $0.contains(BackupFormat.suffix) } ?? []
                places += backups.compactMap { searchBackup("\(aside)/\($0)") }
            }
            let undo = UndoPoint(configuration.settings).folder
            let copies = FileCalls.system.names(undo)?.filter { $0.contains(BackupFormat.suffix) } ?? []
            places += copies.compactMap { searchBackup("\(undo)/\($0)") }
            add(places, otherwise: Place(kind: .snapshot, name: "\(places.count.counted("file")) in \(folder)"))
        } catch { report.places.append(Place(kind: .snapshot, name: folder, failure: error.text)) }
    }

    /// Adds the files that had a match or an error to the report. If there are none, adds `summary` instead.
    private mutating func add(_ files: [Place], otherwise summary: Place) {
        let notable = files.filter { $0.hits > 0 || $0.failure != nil }
        report.places += notable.isEmpty ? [summary] : notable
    }

    private func searchSnapshot(_ path: String, group: String) -> Place {
        var place = Place(kind: .snapshot, name: path)
        do throws(SnapshotFailure) {
            try SnapshotScan.read(path, group: group) {
                (index: Int, chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                do throws(TextFailure) { place.hits += try hits(in: chunk, isHeader: index == 0) } catch {
                    throw .damaged(file: path, reason: error.text)
                }
            }
        } catch { place.failure = error.text }
        return place
    }

    private func hits(in chunk: UnsafeRawBufferPointer, isHeader: Bool) throws(TextFailure) -> Int {
        // The header names the customers whose merge is under way.
        if isHeader { return matcher.isInBinary(chunk) ? 1 : 0 }
        do { return try SnapshotIDs.count(matcher.id, in: chunk) } catch { throw TextFailure(text: error.reason) }
    }

    // MARK: Backups

    /// Searches the group's backups, including renamed and unfinished ones.
    mutating func searchBackups(in folder: String) {
        guard let paths = names(in: folder, .backup)?.map({ "\(folder)/\($0)" }) else { return }
        let places = paths.filter(BackupReader.isBackup).compactMap(searchBackup)
        add(places, otherwise: Place(kind: .backup, name: "\(places.count.counted("file")) in \(folder)"))
    }

    private func searchBackup(_ path: String) -> Place? {
        var place = Place(kind: .backup, name: path)
        let topics: [BackupTopic: String] = [
            .intake: outputs.intake, .versions: outputs.versions, .erased: outputs.erased,
        ]
        do throws(TextFailure) {
            let reader = try BackupReader(path: path)
            guard reader.manifest.group == configuration.settings.kafka.group else { return nil }
            while let section = try reader.next() {
                switch section {
                case .shard:
                    var isHeader = true
                    try reader.chunks { (chunk) throws(TextFailure) in
                        place.hits += try hits(in: chunk, isHeader: exchange(&isHeader, with: false))
                    }
                case .records(let topic, _):
                    let name = topics[topic] ?? outputs.events
                    try reader.records { if $0.withBytes({ matches(name, key: $0, value: $1) }) { place.hits += 1 } }
                case .file(let name) where name.hasSuffix(".db"):
                    try reader.withTemporaryFile { file in
                        var search = DatabaseSearch(matcher)
                        let found = searchFile(file, isDatabase: true, &search)
                        place.hits += found.hits
                        place.failure = found.failure.map { "\(name): \($0)" } ?? place.failure
                    }
                case .file: break
                }
            }
        } catch { place.failure = error.text }
        return place
    }

    // MARK: Topics

    private func matches(_ topic: String, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) -> Bool {
        switch topic {
        case outputs.intake: return IntakeStateSearch.ids(key: key, value: value).contains(matcher.id)
        // These topics should not contain any customer ids, and are not keyed by customer.
        case outputs.journal, outputs.versions, outputs.erased, outputs.alerts:
            return value.map(matcher.isInBinary) ?? false
        // These hold records as the shop wrote them.
        case _ where topic == outputs.deadLetters || !ownTopics.contains(topic):
            return key.map(matcher.isInDeadLetter) == true || value.map(matcher.isInDeadLetter) == true
        default: return key?.elementsEqual(matcher.id) == true || value.map(matcher.isInValue) == true
        }
    }

    private mutating func searchTopics() {
        do throws(TextFailure) {
            let topics = try LiveTopics(configuration, reporter, forIdentity: true)
            defer { topics.close() }
            if let erasure = try topics.erased()[matcher.id] {
                (report.erasedAt, report.returnedAt) = (erasure.erasedAt, erasure.returnedAt)
                if erasure.returnedAt == nil, let policy = configuration.erasure {
                    report.deadline = erasure.erasedAt + policy.within
                }
            }
            let names = topics.counts.keys.filter { configuration.settings.ownsAllTopics || ownTopics.contains($0) }
            let places = names.sorted().map { searchTopic($0, topics) }
            report.places += places
        } catch { report.places.append(Place(kind: .topic, name: "all topics", failure: error.text)) }
    }

    private func searchTopic(_ topic: String, _ topics: LiveTopics) -> Place {
        var place = Place(kind: .topic, name: topic)
        do throws(TextFailure) {
            try search(topic, counting: &place.hits) { visit throws(TextFailure) in
                try topics.forEachRecord(of: topic) { record, _ in visit(record.key, record.value) }
            }
        } catch { place.failure = error.text }
        return place
    }

    /// Counts the matches in the records of a topic, whose keys and values `read` passes to its argument.
    private func search(
        _ topic: String, counting count: inout Int,
        read: ((UnsafeRawBufferPointer?, UnsafeRawBufferPointer?) -> Void) throws(TextFailure) -> Void
    ) throws(TextFailure) {
        guard topic == outputs.snapshots && ownTopics.contains(topic) else {
            return try read { if matches(topic, key: $0, value: $1) { count += 1 } }
        }
        // What is left of a copy does not say which chunk is the header, so any that holds no customers counts as one.
        func search(_ chunk: UnsafeRawBufferPointer) {
            count += (try? hits(in: chunk, isHeader: false)) ?? (matcher.isInBinary(chunk) ? 1 : 0)
        }
        var copies = CopySearch()
        defer { copies.finish(search) }
        try read { copies.add(key: $0, value: $1, search) }
    }

    // MARK: Databases

    private mutating func searchTable(of name: String) {
        var place = Place(kind: .database, name: "the table of the destination \(name)")
        guard let destination = try? configuration.destinations(named: name).first?.destination else {
            return report.notSearched.append("\(place.name), because this command cannot read its url")
        }
        do throws(Pause) { place.hits = try ProfileTable(destination).contains(report.id) ? 1 : 0 } catch {
            place.failure = error.reason
        }
        report.places.append(place)
        report.notSearched.append("PostgreSQL's dead rows, write-ahead log and backups for \(name)")
    }

    /// Searches the SQLite files in a folder. `DatabaseSearch` must see a database before its WAL and its damaged
    /// copies. Sorting guarantees this order, because their names begin with the database's name.
    private mutating func searchDatabases(in folder: String) {
        var search = DatabaseSearch(matcher)
        for name in names(in: folder, .database) ?? [] where name.contains(".db") && !name.hasSuffix("-shm") {
            let isDatabase = name.hasSuffix(".db")
            guard isDatabase || matcher.isDistinctive else { continue }
            report.places.append(searchFile("\(folder)/\(name)", isDatabase: isDatabase, &search))
        }
    }

    /// Finds the records that the log has deleted, but not yet scrubbed. Its rows only show which longer ids contain
    /// this one, because `searchTopics` reports them.
    private mutating func searchBytes(ofLog path: String) {
        guard matcher.isDistinctive, access(path, F_OK) == 0 else { return }
        var search = DatabaseSearch(matcher)
        _ = try? search.rows(in: path)
        for file in [path, "\(path)-wal"] { report.places.append(searchFile(file, isDatabase: false, &search)) }
    }

    private func searchFile(_ path: String, isDatabase: Bool, _ search: inout DatabaseSearch) -> Place {
        var place = Place(kind: .database, name: path)
        if isDatabase {
            do throws(DatabaseFailure) { place.hits = try search.rows(in: place.name) } catch {
                place.failure = error.text
            }
        }
        if place.hits == 0 && matcher.isDistinctive {
            do throws(TextFailure) { place.hits = try search.occurrences(in: place.name) } catch {
                place.failure = error.text
            }
        }
        return place
    }

    // MARK: Segment files

    /// Returns the topic name from a broker's `TOPIC-PARTITION` folder name. While the broker is deleting or moving the
    /// folder, the name ends in `.ID-delete`, `.ID-future` or `.ID-stray`.
    static func topic(ofFolder name: String) -> String? {
        var name = name[...]
        if ["-delete", "-future", "-stray"].contains(where: { name.hasSuffix($0) }), let dot = name.lastIndex(of: ".") {
            name = name[..<dot]
        }
        guard let dash = name.lastIndex(of: "-"), Int32(name[name.index(after: dash)...]) != nil else { return nil }
        return String(name[..<dash])
    }

    private mutating func searchSegments(in directory: String) {
        guard let folders = names(in: directory, .segment) else { return }
        let topics = ownTopics
        var files: [Place] = []
        for folder in folders {
            guard let topic = ErasureSearch.topic(ofFolder: folder), topics.contains(topic) else { continue }
            // A segment that is being deleted or compacted has another suffix after .log.
            for name in names(in: "\(directory)/\(folder)", .segment) ?? [] where name.contains(".log") {
                files.append(searchSegment("\(directory)/\(folder)/\(name)", of: topic))
            }
        }
        let failure =
            files.isEmpty ? "it has no segments for rfmd's topics: use a folder from the broker's log.dirs" : nil
        add(
            files,
            otherwise: Place(kind: .segment, name: "\(files.count.counted("file")) in \(directory)", failure: failure))
    }

    private func searchSegment(_ path: String, of topic: String) -> Place {
        var place = Place(kind: .segment, name: path)
        do throws(TextFailure) {
            try search(topic, counting: &place.hits) { visit throws(TextFailure) in
                try SegmentFile.read(path) { visit($0, $1) }
            }
        } catch { place.failure = error.text }
        return place
    }
}
