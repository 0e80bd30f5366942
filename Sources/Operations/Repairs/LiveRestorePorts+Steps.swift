// The steps of `rfmd restore` around the restore itself: the former cluster, the dead letters and the services' files.
import Backup
import Codec
import Config
import Folders
import TextIO
import Threads
import Topics
import Worker

extension LiveRestorePorts {
    /// Plans `rfmd restore` without a file, and changes nothing. Returns nil if there is nothing to restore.
    package func rehearse() throws -> RestorePlan? {
        let source = try RestoreSource(configuration, deletion.reporter, options)
        defer { source.fetchedCopies.discardUnused() }
        return try source.restore(nil) { try Restore(options, self, open: $0) }?.plan
    }

    /// Changes the shop. If this is interrupted, it can be run again. `beforeFinish` runs before the daemon is let in.
    package func carryOut(
        _ restore: Restore, _ files: ServiceFileRestore, from former: LiveRestorePorts?, isMove: Bool,
        beforeFinish: () throws -> Void
    ) throws {
        if isMove { try former?.deletion.awaitEmptyGroup() }
        restore.readerOffsets = try files.positions(isMove: isMove)
        if restore.plan.lacksPlaybookEntries {
            restore.recordedEntries = try files.playbookEntries(after: restore.plan.gapStart)
        }
        deletion.reporter.result("Restoring. If this is interrupted, run the same command again.\n")
        try run(restore) {
            try finish(restore, files, isMove: isMove)
            if case let id = restore.plan.backup.shopID, !id.isEmpty {
                try patiently(ShopID(configuration, deletion.client).adopt(id))
            }
            try removeUndoneImport(of: restore)
            if let former { try moveDeadLetters(from: former, restore) }
            try beforeFinish()
        }
    }

    func supersedeDeadLetters(of restore: Restore) throws {
        let outputs = configuration.outputs
        var reread = restore.plan.offsets
        reread[outputs.requests] = restore.sameOffsets(outputs.requests)
        if restore.sameOffsets(outputs.events) != nil {
            reread[outputs.events] = restore.plan.backup.shards.map { $0.record.offsets[outputs.events] ?? 0 }
        }
        try deletion.supersedeDeadLetters(
            from: Dictionary(reread.flatMap { zip(try partitions(of: $0), $1) }) { $1 })
    }

    /// Takes an undone import out of the cockpit's stores and the nightly backups.
    func removeUndoneImport(of restore: Restore) throws {
        guard let undone = restore.undone else { return }
        let problems = try ServiceFile.rewind(
            configuration.settings, to: restore.open(), madeAt: undone.period.lowerBound)
        for problem in problems { deletion.reporter.notice("rfmd: \(problem)\n") }
        // The folder may be on a share that hangs. A restore refuses these backups in any case.
        let folder = BackupFolder(configuration.settings)
        _ = SystemThread.withTimeout("repair") { folder.retireBackups(holding: undone) }
    }

    /// Supersedes the dead letters of the gap, and puts back the files of the cockpit and the sender.
    private func finish(
        _ restore: Restore, _ files: ServiceFileRestore, isMove: Bool
    ) throws {
        let outputs = configuration.outputs
        try supersedeDeadLetters(of: restore)
        let events = outputs.eventTopics(ladders: configuration.possibleLadders, using: configuration.optionalOutputs)
        let published = try (events + [outputs.deadLetters, outputs.alerts]).flatMap(partitions)
        let backup = restore.plan.backup
        try files.updateAlerts(of: backup.group, from: restore.publishedAlerts)
        try files.apply(
            isMove
                ? .moved
                : .replaced {
                    backup.clusterID != self.id || backup.outputs[$0] != nil && restore.sameOffsets($0) == nil
                },
            ends: Dictionary(published.map { ($0, try range(of: $0).end) }) { $1 }, erased: restore.erased,
            now: clock.now(), translate: restore.translate)
    }
}
