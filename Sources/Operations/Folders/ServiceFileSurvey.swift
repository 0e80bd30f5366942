// Compares the files of the cockpit and the sender with their copies in a backup, and says what a restore therefore
// loses and repeats. An intact file that has survived is newer than its copy, and stays.
import Cockpit
import Glibc
import Model
import SQLite

package struct ServiceFileSurvey {
    /// Why a file gives way to its copy.
    enum Defect: String {
        case missing = "is missing"
        case damaged = "is damaged"
        case empty = "is empty"
        case restarted = "has started empty since the backup"
        case outdated = "comes from an older backup"
    }

    private(set) var files: [ServiceFile]
    /// The names of the files that the backup holds.
    private var saved: Set<String> = []
    private(set) var defects: [String: Defect] = [:]
    /// The files that look intact, but lack tokens or users of the backup, and so must have been lost at some time.
    var incomplete: Set<String> = []

    init(_ files: [ServiceFile]) { self.files = files }

    /// Compares a file with its copy. A backup has the cockpit's databases before its users and tokens, whose files
    /// carry no identity and are judged by those databases.
    mutating func add(_ file: ServiceFile, copy: String) throws -> Defect? {
        let defect = try defect(of: file, comparedTo: copy)
        add(file, defect)
        return defect
    }

    mutating func add(_ file: ServiceFile, _ defect: Defect?) {
        // The backup can hold an orphaned queue that this machine lacks, and only the copy tells its kind.
        if let index = files.firstIndex(where: { $0.name == file.name }) {
            files[index] = file
        } else {
            files.append(file)
        }
        saved.insert(file.name)
        defects[file.name] = defect
    }

    private func defect(of file: ServiceFile, comparedTo copy: String) throws -> Defect? {
        guard file.exists else { return .missing }
        guard access(file.path, R_OK | W_OK) == 0 else { throw TextFailure(text: "run this as its owner or as root") }
        if file.isDatabase { return try defect(ofDatabase: file.path, comparedTo: copy) }
        guard let survivor = try? file.credentials(at: file.path) else { return .damaged }
        // Tokens keep their revocations, so any file of them can be merged with the copy.
        guard let users = survivor as? UserStore else { return nil }
        if databaseDefects(of: .cockpit).contains(.outdated) { return .outdated }
        return try users.isEmpty && !UserStore(copy).isEmpty ? .empty : nil
    }

    private func defect(ofDatabase path: String, comparedTo copy: String) throws -> Defect? {
        do throws(DatabaseFailure) {
            let database = try Database(store: path)
            try database.checkIntegrity()
            let saved = try Database(copy)
            if try database.identity() != saved.identity() { return .restarted }
            // A restored file lists the backup that it came from. It is outdated if this backup is newer and does not
            // list that one, as when the file is left from a trial restore on a spare machine.
            guard let origin = try? database.number("SELECT max(at) FROM backups") else { return nil }
            let isOutdated = try saved.number("SELECT max(at) > ?1 AND NOT max(at = ?1) FROM backups", .number(origin))
            return isOutdated == 1 ? .outdated : nil
        } catch {
            if error.isCorrupt { return .damaged }
            throw error
        }
    }

    /// Has an element for each of the service's databases in the backup.
    private func databaseDefects(of service: ServiceFile.Service) -> [Defect?] {
        files.filter { $0.service == service && $0.isDatabase && saved.contains($0.name) }.map { defects[$0.name] }
    }

    /// Whether the folder is no longer the one that the backup saw, because none of its databases continues its copy. A
    /// database that is merely damaged shows that the folder has survived.
    private func hasLostFolder(_ service: ServiceFile.Service) -> Bool {
        let defects = databaseDefects(of: service)
        return !defects.isEmpty && defects.allSatisfy { $0 != nil && $0 != .damaged }
    }

    /// Whether a file has seen every change since the backup. A lost folder also took the files that were created
    /// after the backup with it.
    func isCurrent(_ file: ServiceFile) -> Bool { defects[file.name] == nil && !hasLostFolder(file.service) }

    /// Counts the files that are missing and those that are intact, or is nil if there are neither.
    package var summary: String? {
        let (missing, intact) = (defects.values.count { $0 == .missing }, saved.count - defects.count)
        let parts = [(missing, "restore", "missing"), (intact, "keep", "intact")].filter { $0.0 > 0 }
            .map { "\($1) \($0.counted("\($2) file"))" }
        return parts.isEmpty ? nil : "For the cockpit and the sender, \(parts.joined(separator: " and "))."
    }

    /// What people may have entered since the backup into the stores that are lost. It names no file, because a lost
    /// folder does not show which of them existed.
    package var lostEntries: [String] {
        files.filter { !isCurrent($0) || incomplete.contains($0.name) }.compactMap(\.kind.entries)
    }

    /// What each queue that comes from the backup does with the messages that the lost one may have sent.
    package var repeats: [String] {
        files.compactMap { file in
            guard defects[file.name] != nil, case .queue(let name, let deduplicates) = file.kind else { return nil }
            if deduplicates {
                return "\(name): every request since the backup, including actions that people have already received. "
                    + "The requests keep their ids, so a destination that drops repeated ids ignores them."
            }
            return "\(name): only the messages that you retry. Those since the backup are held as in doubt, because "
                + "this destination cannot drop repeats: review them with 'rfmd deliver list \(name)'."
        }
    }

    /// The services of which neither the backup nor this machine has a file. Nothing shows whether they run elsewhere,
    /// have never run, or first ran after the backup and have lost their folder.
    package var untracedServices: [ServiceFile.Service] {
        ServiceFile.Service.allCases.filter { service in
            let own = files.filter { $0.service == service }
            return !own.isEmpty && !own.contains { saved.contains($0.name) || $0.exists }
        }
    }

    /// The cockpit's record of who has entered which playbook, if that has survived intact.
    package var survivingCampaigns: ServiceFile? {
        guard let file = files.first(where: { $0.kind == .campaigns }), file.exists, isCurrent(file) else { return nil }
        // A file without a copy in the backup has not been checked yet.
        return (try? Database(store: file.path).checkIntegrity()) == nil ? nil : file
    }
}
