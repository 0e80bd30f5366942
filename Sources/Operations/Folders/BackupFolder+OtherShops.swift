// Tells this shop's backups from those of other shops in the same folder, such as a predecessor that was lost. Those may
// be the only copy of that shop's opt-outs, so they are reported, and never rotated.
import Backup
import Model
import Reporting
import Synchronization
import TextIO

extension BackupFolder {
    /// By path. An old backup must be read to its end to find its id, and the health asks every few seconds.
    private static let knownIDs = Mutex<[String: (modified: Int64?, id: String?)]>([:])

    /// Returns an empty string if the file cannot be read, or does not know its shop. Returns nil if it is no backup at all.
    private static func shopID(of path: String) -> String? {
        let modified = modified(path)
        if let known = knownIDs.withLock({ $0[path] }), known.modified == modified { return known.id }
        guard let start = Files.bytes(of: path, stoppingAfter: BackupFormat.magic.count) else { return "" }
        let id = start.starts(with: BackupFormat.magic) ? (try? BackupReader(path: path).readShopID()) ?? "" : nil
        knownIDs.withLock { $0[path] = (modified, id) }
        return id
    }

    /// Whether the rotation counts this file. One that is no backup at all is of no use to any shop.
    func isRotated(_ path: String) -> Bool { Self.shopID(of: path).map { $0 == shopID.text } ?? true }

    /// Whether the file is known to be of another shop than the one with this id.
    static func isOfOtherShop(_ path: String, than id: String?) -> Bool {
        guard let id, !id.isEmpty, let other = shopID(of: path) else { return false }
        return !other.isEmpty && other != id
    }

    /// The complete backups of other shops than the one with this id, newest first.
    package func backups(ofOtherShopsThan id: String?) -> [(path: String, time: Int64)] {
        files.filter { Self.isComplete($0.kind) && Self.isOfOtherShop($0.path, than: id) }.map { ($0.path, $0.time) }
    }

    var problemOfOtherShops: HealthProblem? {
        let others = backups(ofOtherShopsThan: shopID.text)
        guard let newest = others.first else { return nil }
        func day(_ time: Int64) -> Substring { CivilTime.text(time).prefix(10) }
        let expiry = maxAge.map { ", and erasure.within deletes it on \(day(newest.time + $0))" } ?? ""
        return HealthProblem(
            .backupOfOtherShop,
            "the backup folder has \(others.count.counted("backup")) of another shop, or of this one from before it was "
                + "set up anew. The newest is from \(day(newest.time))\(expiry)",
            remedy: "to get its customers and opt-outs back, stop rfmd and run: "
                + "\(ShellText.line(["rfmd", "restore", newest.path])) (for its settings too, add --config rfmd.yaml in an empty folder). "
                + "Otherwise, move those backups elsewhere")
    }
}
