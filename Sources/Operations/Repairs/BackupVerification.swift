// `rfmd backup --verify` reads a whole backup and reports what it holds. It needs no configuration and no broker.
import Backup
import Codec
import Folders
import Model
import TextIO
import Worker

package enum BackupVerification {
    package static func run(_ path: String, _ reporter: Reporter) throws(TextFailure) {
        let backup = try BackupReader(path: path).verify()
        reporter.result(summary(backup))
        if backup.omissions.isEmpty { return reporter.result("The backup is intact.\n") }
        // A nightly script may keep only the exit code and standard error.
        let missing = backup.omissions.map { "  \(printable($0))\n" }.joined()
        throw TextFailure(
            text: "the backup is intact, but incomplete:\n\(missing)Fix the cause, and make a new backup.")
    }

    package static func summary(_ manifest: BackupManifest, terms: TransportTerms = .kafka) -> String {
        let waiting = [BackupTopic.events, .relay, .requests].reduce(0) { $0 &+ (manifest.records[$1.rawValue] ?? 0) }
        let counts: KeyValuePairs = [
            "partitions": manifest.partitions, "customers": manifest.customers, "aliases": manifest.aliases,
            "open merges": manifest.openMerges, "erased ids": manifest.erased,
            "customers who refuse a consent": manifest.refusals, "fits": manifest.fits, "records in flight": waiting,
        ]
        var rows = [
            ["taken at", CivilTime.text(manifest.time)], ["release", manifest.release], ["group", manifest.group],
            ["cluster", manifest.clusterID.isEmpty ? "unknown" : manifest.clusterID],
        ]
        rows += counts.map { [$0, String($1)] }
        if !terms.describesCluster { rows.removeAll { ["group", "cluster", "partitions"].contains($0[0]) } }
        for (topic, positions) in manifest.sources.sorted(by: { $0.key < $1.key }) {
            let latest = positions.compactMap { $0.previous?.timestamp }.filter(BackupFormat.times.contains).max()
            rows.append(["input", topic + (latest.map { ", read up to \(CivilTime.text($0))" } ?? "")])
        }
        rows += manifest.files.sorted { $0.key < $1.key }.map { ["file", "\($0), \($1.counted("byte"))"] }
        rows += manifest.omissions.map { ["not included", $0] }
        // This is no omission, because the service may not be in use, or may be backed up on its own machine.
        for service in ServiceFile.Service.allCases where !manifest.files.keys.contains(where: service.owns) {
            rows.append(["no files", "of \(service.title) were saved"])
        }
        return TextTable.lines(rows).map { printable($0) + "\n" }.joined()
    }

    private static func printable(_ text: String) -> String {
        String(text.unicodeScalars.filter { !$0.isTerminalControl })
    }
}
