// Opens the files in which the cockpit (rfmd's web UI and query server) keeps its own data: the history of emitted
// events, the user accounts, and the follow-up marks with which users mark a customer as done.
import Cockpit
import Glibc
import History
import Settings
import Telemetry

struct CockpitStores {
    let users: UserStore
    let followUps: FollowUpStore?
    let history: HistoryStore?
    /// A lock on the folder, held until the process exits, so that no other cockpit writes to it.
    private let lock: Int32

    struct Failure: Error {
        var text: String
    }

    /// Opens the stores. If the folder is not writable, the cockpit still serves queries, but has no history and
    /// accepts no follow-up marks.
    init(_ settings: CockpitSettings, _ logger: Logger) throws(Failure) {
        let folder = settings.folder.value
        mkdir(folder, 0o750)
        lock = open("\(folder)/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        if lock < 0 {
            logger.warning(
                .cockpitFolderUnwritable, "the cockpit is running without history and follow-up marks",
                [("reason", "\(folder): \(String(cString: strerror(errno)))")])
            (followUps, history) = (nil, nil)
        } else {
            guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
                throw Failure(text: "another cockpit writes to \(folder): each cockpit needs its own cockpit.folder")
            }
            do throws(DatabaseFailure) {
                let limits = HistoryStore.Limits(
                    days: Int64(settings.historyDays), bytes: Int64(settings.historyBytes))
                history = try HistoryStore("\(folder)/history.db", limits)
            } catch { throw Failure(text: "\(folder)/history.db: \(error.text)") }
            do throws(DatabaseFailure) {
                followUps = settings.acceptsFollowUpMarks ? try FollowUpStore("\(folder)/ticks.db") : nil
            } catch { throw Failure(text: "\(folder)/ticks.db: \(error.text)") }
        }
        do throws(UserStore.Failure) { users = try UserStore("\(folder)/people") } catch {
            throw Failure(text: error.text)
        }
    }
}
