// `rfmd backup --verify` reads a whole backup and prints what it holds. It needs no configuration and no broker.
import Backup
import Model
import TextIO

enum BackupVerification {
    static func run(_ path: String) throws(TextFailure) {
        let backup = try BackupReader(path: path).verify()
        printOut(summary(backup) + "The backup is intact\(backup.omissions.isEmpty ? "" : ", but incomplete").\n")
    }

    static func summary(_ manifest: BackupManifest) -> String {
        let waiting = [BackupTopic.events, .relay, .requests].reduce(0) { $0 &+ (manifest.records[$1.rawValue] ?? 0) }
        let counts: KeyValuePairs = [
            "partitions": manifest.partitions, "customers": manifest.customers, "aliases": manifest.aliases,
            "open merges": manifest.openMerges, "erased ids": manifest.erased,
            "ids that refuse any consent": manifest.refusals, "fits": manifest.fits, "records in flight": waiting,
        ]
        var rows = [
            ["taken at", CivilTime.text(manifest.time)], ["release", manifest.release], ["group", manifest.group],
            ["cluster", manifest.clusterID.isEmpty ? "unknown" : manifest.clusterID],
        ]
        rows += counts.map { [$0, String($1)] }
        for (topic, positions) in manifest.sources.sorted(by: { $0.key < $1.key }) {
            let latest = positions.compactMap { $0.previous?.timestamp }.filter(BackupFormat.times.contains).max()
            rows.append(["input", topic + (latest.map { ", read up to \(CivilTime.text($0))" } ?? "")])
        }
        rows += manifest.files.sorted { $0.key < $1.key }.map { ["file", "\($0), \($1.counted("byte"))"] }
        rows += manifest.omissions.map { ["not included", $0] }
        return TextTable.lines(rows).map { String($0.unicodeScalars.filter { !$0.isTerminalControl }) + "\n" }.joined()
    }
}
