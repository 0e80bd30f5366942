// Removes erased customers from the cockpit's files, at startup and after each erasure. It checks the stores against
// the full list of erased ids, so it does not matter how long the cockpit was down. A sweep deletes the erased
// customers' rows, and a compaction then purges the deleted data from the files.
import History
import Synchronization
import Threads
import Worker

package final class StoreEraser: Sendable {
    private struct State {
        var isRunning = false
        var history: HistoryStore?
        /// The revision of the erased-id list at the last complete sweep.
        var swept = 0
        /// The revision of the erased-id list at the last complete compaction.
        var compacted = 0
        /// The earliest times for the next sweep and the next compaction, in ms on the monotonic clock.
        var nextSweepAt = Int64.min
        var nextCompactionAt = Int64.min
    }

    package let erased: ErasedIDs
    private let followUps: FollowUpStore?
    private let campaigns: CampaignStore?
    /// The maximum pause between sweeps or between compactions, in ms.
    private let period: Int64
    /// Deletes the stores that were set aside and are due, and returns the problems.
    private let deleteCopies: @Sendable () -> [String]
    private let reportProblem: @Sendable (String) -> Void
    private let state = Mutex(State())
    /// The history store that the latest update worked on.
    private let sweptHistory = Mutex<HistoryStore?>(nil)

    package init(
        _ erased: ErasedIDs, followUps: FollowUpStore?, campaigns: CampaignStore?, period: Int64,
        deleteCopies: @escaping @Sendable () -> [String], reportProblem: @escaping @Sendable (String) -> Void
    ) {
        (self.erased, self.followUps, self.campaigns) = (erased, followUps, campaigns)
        (self.period, self.deleteCopies, self.reportProblem) = (period, deleteCopies, reportProblem)
        campaigns?.exclude(erased.lookup)
    }

    /// Adds the history store, or replaces the previous one. Call it before anything reads or writes that store.
    package func attach(_ history: HistoryStore) {
        do throws(DatabaseFailure) { try history.exclude(erased.lookup) } catch {
            reportProblem("history.db: \(error.text)")
        }
        state.withLock { $0.history = history }
    }

    /// Runs `update` on another thread, unless an update is already running. Call it once a second.
    package func updateInBackground() {
        if state.withLock({ exchange(&$0.isRunning, with: true) }) { return }
        SystemThread.detached("erasure") { [self] in
            SystemThread.lowerPriority()
            update()
            state.withLock { $0.isRunning = false }
        }
    }

    /// Sweeps and compacts the files when due. Sweeping takes at most 10% of the elapsed time and compacting at most
    /// 1%, unless `period` forces them to run more often.
    private func update() {
        for problem in deleteCopies() { reportProblem(problem) }
        do throws(TransportFailure) { try erased.refresh() } catch { return reportProblem(error.text) }
        if erased.isEmpty { return }
        let (revision, history) = (erased.revision, state.withLock { $0.history })
        if sweptHistory.withLock({ exchange(&$0, with: history) }) !== history {
            state.withLock { ($0.swept, $0.compacted) = (0, 0) }
        }
        if state.withLock({ $0.swept != revision && TrustedClock.monotonic() >= $0.nextSweepAt }) {
            let (isDone, next) = forEachFile(pauseFactor: 10) { file throws(DatabaseFailure) in
                switch file {
                case .ticks: try followUps?.removeErased(erased.lookup)
                case .campaigns: try campaigns?.removeErased()
                case .history: try history?.removeErased()
                }
            }
            state.withLock { ($0.swept, $0.nextSweepAt) = (isDone ? revision : $0.swept, next) }
        }
        if state.withLock({ $0.compacted != revision && TrustedClock.monotonic() >= $0.nextCompactionAt }) {
            let (isDone, next) = forEachFile(pauseFactor: 100) { file throws(DatabaseFailure) in
                switch file {
                case .ticks: try followUps?.compact()
                case .campaigns: try campaigns?.compact()
                case .history: try history?.compact()
                }
            }
            state.withLock { ($0.compacted, $0.nextCompactionAt) = (isDone ? $0.swept : $0.compacted, next) }
        }
    }

    /// The database files, named without the `.db` suffix. `ticks` holds the follow-up marks.
    private enum File: String, CaseIterable { case ticks, campaigns, history }

    /// Runs `work` on every file, continuing after failures. Returns whether all files succeeded, and the earliest time
    /// for the next run.
    private func forEachFile(pauseFactor: Int64, _ work: (File) throws(DatabaseFailure) -> Void) -> (Bool, Int64) {
        let startedAt = TrustedClock.monotonic()
        var isDone = true
        for file in File.allCases {
            do throws(DatabaseFailure) { try work(file) } catch {
                isDone = false
                reportProblem("\(file.rawValue).db: \(error.text)")
            }
        }
        let now = TrustedClock.monotonic()
        return (isDone, now + min(period, pauseFactor * (now - startedAt)))
    }
}
