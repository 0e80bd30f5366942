// Reads the costs and margins of campaigns again when the configuration file changes. A reload of the daemon can add a
// playbook (an automated campaign), and the cockpit (rfmd's web UI) must not evaluate its results without knowing its
// costs.
import Analysis
import Glibc

struct CampaignSettingsWatcher {
    private let path: String
    /// The size and the modification time of the file when it was last read.
    private var revision: [Int]?

    init(_ path: String) { self.path = path }

    /// Returns the file's settings at the first call and after each change. It returns nil for an invalid file, which
    /// the daemon refuses too.
    mutating func changedSettings() -> CampaignSettings? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        let current = [Int(status.st_size), status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
        guard exchange(&revision, with: current) != current else { return nil }
        return try? Configuration.load(path, isForKafka: false).campaigns
    }
}
