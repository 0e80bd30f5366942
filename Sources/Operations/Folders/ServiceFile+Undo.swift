// Takes an undone import out of the cockpit's history and its list of uploads, while the cockpit may be running.
import Backup
import History
import Model
import Settings

extension ServiceFile {
    /// `backup` is the one from before the import. Returns a problem for each store that could not be changed.
    package static func rewind(_ settings: Settings, to backup: BackupReader, madeAt time: Int64) throws -> [String] {
        let stores = all(settings).filter { $0.exists && ($0.kind == .history || $0.kind == .uploads) }
        var problems: [String] = []
        func rewindStore(_ store: ServiceFile, to copy: String?) {
            do {
                if store.kind == .uploads {
                    try UploadStore(file: store.path).rewind(to: copy.map { UploadStore(file: $0) })
                } else if let copy {
                    try HistoryStore.rewind(store.path, to: copy, madeAt: time)
                }
            } catch { problems.append("\(store.path) still shows the import: \(text(of: error))") }
        }
        while let section = try backup.next() {
            guard case .file(let name) = section, let store = stores.first(where: { $0.name == name }) else { continue }
            try backup.withTemporaryFile { rewindStore(store, to: $0) }
        }
        // A store did not exist yet if it is missing from a complete backup of the cockpit's folder.
        let manifest = backup.manifest
        if manifest.omissions.isEmpty && manifest.files.keys.contains(where: Service.cockpit.owns) {
            for store in stores where manifest.files[store.name] == nil { rewindStore(store, to: nil) }
        }
        return problems
    }
}
