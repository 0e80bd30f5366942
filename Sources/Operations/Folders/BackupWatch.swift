// Finds out for a running service whether the backups work. `backup.folder` may be a network share, on which every call
// blocks while its server is away. So only a thread that can be abandoned touches it.
import Disk
import Model
import Reporting
import Settings
import Telemetry
import Threads

package final class BackupWatch: Sendable {
    /// What one look at the folder has found. The times are in ms.
    package struct Findings: Sendable {
        package var newestNightly: Int64?
        /// This also counts a download, and a backup to a file or a pipe.
        package var lastSuccess: Int64?
        var failure: String?
        var isUnmounted = false
        /// Why this process may not write to the folder.
        var writeDenial: String?
        var otherShops: HealthProblem?
    }

    package struct Status: Sendable {
        let isScheduled: Bool
        /// Nil until the folder has responded once.
        package let findings: Findings?
        package let problems: [HealthProblem]

        package func add(to metrics: inout MetricsText) {
            guard isScheduled || findings?.lastSuccess != nil else { return }
            metrics.add("rfmd_backup_scheduled", .gauge, "1 if backup.folder is set.", isScheduled ? 1 : 0)
            guard let findings else { return }
            metrics.add(
                "rfmd_backup_last_success_timestamp_seconds", .gauge, "When the last good backup was made, or 0.",
                Double(findings.lastSuccess ?? 0) / 1_000)
        }
    }

    package let folder: BackupFolder
    private let stateFolder: String
    private let startedAt = TrustedClock.systemClocks().real
    private let lookup = SlowLookup<Findings>("backup-watch", patience: 1_000)

    /// A disk that has been asleep responds within this time.
    private static let maxSilence: Int64 = 20_000
    private static let maxAgeHours: Int64 = 30

    package init(_ settings: Settings) {
        folder = BackupFolder(settings)
        stateFolder = settings.stateFolder
    }

    /// `makesBackups` is false if a unit with another sandbox makes them, so that this process need not write there.
    package func status(makesBackups: Bool = false, now: Int64 = TrustedClock.systemClocks().real) -> Status {
        let overdueCopy = [problemOfCopies(now: now)].compactMap(\.self)
        if folder.path == nil { return Status(isScheduled: false, findings: look(), problems: overdueCopy) }
        let (findings, pendingFor) = lookup.latest { [self] in look() }
        let isSilent = pendingFor >= Self.maxSilence
        let problem = problem(findings, isSilent: isSilent, makesBackups: makesBackups, now: now)
        return Status(
            isScheduled: true, findings: findings,
            problems: [problem, findings?.otherShops].compactMap(\.self) + overdueCopy)
    }

    private func problemOfCopies(now: Int64) -> HealthProblem? {
        let marker = folder.copyMarker.path
        guard let time = BackupFolder.modified(marker), now - time > Self.maxAgeHours * 3_600_000 else { return nil }
        return HealthProblem(
            .backupCopyOverdue, "no backup has been copied off the server since \(CivilTime.text(time))",
            remedy:
                "run the script that copies them, such as /etc/cron.daily/rfmd-restic, to see why. If you have stopped "
                + "copying backups, delete \(marker)")
    }

    private func look() -> Findings {
        Findings(
            newestNightly: folder.newestNightlyTime,
            lastSuccess: [folder.newestTime, folder.timeElsewhere].compactMap(\.self).max(),
            failure: folder.failure.text, isUnmounted: isUnmounted(),
            writeDenial: folder.path.flatMap(Folder.writeDenial), otherShops: folder.problemOfOtherShops)
    }

    /// Each of these problems would cause the ones after it, so only the first is reported.
    private func problem(_ findings: Findings?, isSilent: Bool, makesBackups: Bool, now: Int64) -> HealthProblem? {
        guard let path = folder.path else { return nil }
        if isSilent {
            let remedy = "check its disk, or the server that shares it"
            return HealthProblem(.backupUnreachable, "the backup folder \(path) does not respond", remedy: remedy)
        }
        guard let findings else { return nil }
        if findings.isUnmounted {
            let text = "the backup folder \(path) is on the same disk as the data, so its own disk is not mounted"
            let remedy = "mount that disk and run 'rfmd backup', or name another folder in backup.folder"
            return HealthProblem(.backupUnmounted, text, remedy: remedy)
        }
        if makesBackups, let denial = findings.writeDenial {
            let text = "the service cannot write to the backup folder \(path) (\(denial))"
            let remedy =
                "set backup.folder to a folder that its user owns, and run 'rfmd reload' and 'rfmd backup'. Under systemd, "
                + "its sandbox allows only its own folder and those below /mnt, /media, /srv and /var/backups"
            return HealthProblem(.backupFailed, text, remedy: remedy)
        }
        if let failure = findings.failure {
            let remedy = "fix the cause, and run 'rfmd backup'"
            return HealthProblem(.backupFailed, "the last backup failed (\(failure))", remedy: remedy)
        }
        guard now - (findings.lastSuccess ?? startedAt) > Self.maxAgeHours * 3_600_000 else { return nil }
        let text = "no backup has been made for more than \(Self.maxAgeHours) hours"
        return HealthProblem(
            .backupOverdue, text, remedy: "run 'rfmd backup', and see in the log why the nightly one did not run")
    }

    /// Backups may stay beside the data, as they do at first. But a folder is meant to be on another disk if it has been
    /// there before, or if it is where disks are mounted while the data is not.
    private func isUnmounted() -> Bool {
        guard let path = folder.path, let isSameDisk = Folder.isSameDisk(path, stateFolder) else { return false }
        let wasElsewhere = folder.otherDisk.text == path
        if !isSameDisk && !wasElsewhere { folder.otherDisk.write(path) }
        let isAtMountPoint = ["/mnt/", "/media/"].contains { path.hasPrefix($0) && !stateFolder.hasPrefix($0) }
        return isSameDisk && (wasElsewhere || isAtMountPoint)
    }
}
