// Deletes the stores that were set aside in the folder of the cockpit or the sender, in time for `erasure.within`.
import Glibc
import History
import Intake
import TextIO

extension ServiceFile {
    /// Returns a problem for each copy that is due but remains. Call it at least once in each period of the policy.
    ///
    /// A copy can hold people who were erased up to one period before its last change, because sweeps may be that far
    /// apart. Another period may pass until the next call. A queue keeps the events that outlive an erasure for much
    /// longer, so the sender passes `erased`, and a queue's copy counts from the earliest erasure that it may hold.
    package static func deleteExpiredCopies(
        in folder: String, _ policy: ErasurePolicy, erased: ErasedList = ErasedList(), now: Int64
    ) -> [String] {
        let lifetime = policy.within - 2 * policy.period
        var problems: [String] = []
        for name in Files.names(inFolder: folder) ?? [] where SetAsideCopy.isCopy(name) && beginsLikeAStore(name) {
            let path = "\(folder)/\(name)"
            var status = stat()
            guard lstat(path, &status) == 0 else { continue }
            let changedAt = status.st_mtim.milliseconds
            let erasures =
                wasQueue(name, in: folder) ? erased.erasureTimes.filter { $0 > changedAt - policy.within } : []
            // A copy that a wrong clock has dated ahead must not stay for longer.
            let age = max(abs(now - changedAt), now - (erasures.min() ?? now))
            if age > lifetime && unlink(path) != 0 && errno != ENOENT {
                problems.append("cannot delete \(path): \(String(cString: strerror(errno)))")
            }
        }
        return problems
    }

    /// The folder may be shared with other files. A queue's destination may no longer be configured.
    private static func beginsLikeAStore(_ name: String) -> Bool { name.contains(".db") || beginsLikeTheCockpits(name) }

    private static func beginsLikeTheCockpits(_ name: String) -> Bool {
        cockpitStores.contains { name.hasPrefix("\($0.key).") }
    }

    /// A destination can have the name of one of the cockpit's stores. Its lock file then tells them apart.
    private static func wasQueue(_ name: String, in folder: String) -> Bool {
        !beginsLikeTheCockpits(name) || access("\(folder)/\(name.prefix { $0 != "." }).db.lock", F_OK) == 0
    }
}
