// Reloads campaign costs and margins when the configuration file changes. Reloading the daemon can add a playbook (an
// automated campaign), and the cockpit (rfmd's web UI) needs the playbook's costs before it can evaluate the results.
import Analysis
import Config
import Glibc

struct CampaignSettingsWatcher {
    private let path: String
    /// The file's size and modification time when it was last read.
    private var revision: [Int]?

    init(_ path: String) { self.path = path }

    /// Returns the file's settings on the first call and after each change. Returns nil if the file is invalid, in
    /// which case the daemon rejects it too.
    mutating func changedSettings() -> CampaignSettings? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        let current = [Int(status.st_size), status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
        guard exchange(&revision, with: current) != current else { return nil }
        return try? Configuration.load(path, isForKafka: false).campaigns
    }
}
