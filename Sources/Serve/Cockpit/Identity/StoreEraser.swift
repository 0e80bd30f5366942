// Removes erased customers from the cockpit's files, after each erasure and at every start. It compares the stores with
// the whole list of erased ids, so it does not matter for how long the cockpit was off. A sweep deletes the rows of
// erased customers, and a compaction then removes their bytes from the files.
import History
import Synchronization
import Worker

package final class StoreEraser: Sendable {
    private struct State {
        var isRunning = false
        var history: HistoryStore?
        /// The revision of the list of erased ids at the last complete sweep, and at the last complete compaction.
        var swept = 0
        var compacted = 0
        /// These times are on the monotonic clock, in ms.
        var nextSweepAt = Int64.min
        var nextCompactionAt = Int64.min
    }

    package let erased: ErasedIDs
    private let followUps: FollowUpStore?
    private let campaigns: CampaignStore?
    /// The longest pause between two sweeps or two compactions, in ms.
    private let period: Int64
    private let reportProblem: @Sendable (String) -> Void
    private let state = Mutex(State())
    /// The history store that the latest update worked on.
    private let sweptHistory = Mutex<HistoryStore?>(nil)

    package init(
        _ erased: ErasedIDs, followUps: FollowUpStore?, campaigns: CampaignStore?, period: Int64,
        reportProblem: @escaping @Sendable (String) -> Void
    ) {
        (self.erased, self.followUps, self.campaigns) = (erased, followUps, campaigns)
        (self.period, self.reportProblem) = (period, reportProblem)
        campaigns?.exclude(erased.lookup)
    }

    /// Adds the history store, or replaces the previous one. Call it before anything reads or writes that store.
    package func attach(_ history: HistoryStore) {
        do throws(DatabaseFailure) { try history.exclude(erased.lookup) } catch {
            reportProblem("history.db: \(error.text)")
        }
        state.withLock { $0.history = history }
    }

    /// Runs `update` on another thread, unless it is running. Call it once a second.
    package func updateInBackground() {
        if state.withLock({ exchange(&$0.isRunning, with: true) }) { return }
        SystemThread.detached("erasure") { [self] in
            SystemThread.lowerPriority()
            update()
            state.withLock { $0.isRunning = false }
        }
    }

    /// Sweeps and compacts the files if that is due. Sweeping takes at most a tenth of the time and compacting a
    /// hundredth, unless `period` demands more.
    private func update() {
        do throws(TransportFailure) { try erased.refresh() } catch { return reportProblem(error.text) }
        if erased.isEmpty { return }
        let (revision, history) = (erased.revision, state.withLock { $0.history })
        if sweptHistory.withLock({ exchange(&$0, with: history) }) !== history {
            state.withLock { ($0.swept, $0.compacted) = (0, 0) }
        }
        if state.withLock({ $0.swept != revision && TrustedClock.monotonic() >= $0.nextSweepAt }) {
            let (isDone, next) = onEachFile(pauseFactor: 10) { file throws(DatabaseFailure) in
                switch file {
                case .ticks: try followUps?.removeErased(erased.lookup)
                case .campaigns: try campaigns?.removeErased()
                case .history: try history?.removeErased()
                }
            }
            state.withLock { ($0.swept, $0.nextSweepAt) = (isDone ? revision : $0.swept, next) }
        }
        if state.withLock({ $0.compacted != revision && TrustedClock.monotonic() >= $0.nextCompactionAt }) {
            let (isDone, next) = onEachFile(pauseFactor: 100) { file throws(DatabaseFailure) in
                switch file {
                case .ticks: try followUps?.compact()
                case .campaigns: try campaigns?.compact()
                case .history: try history?.compact()
                }
            }
            state.withLock { ($0.compacted, $0.nextCompactionAt) = (isDone ? $0.swept : $0.compacted, next) }
        }
    }

    private enum File: String, CaseIterable { case ticks, campaigns, history }

    /// Runs `work` for every file, even if it fails for one. Returns whether it succeeded, and when it may run again.
    private func onEachFile(pauseFactor: Int64, _ work: (File) throws(DatabaseFailure) -> Void) -> (Bool, Int64) {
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
