// Identifies one run of a `postgres` destination in the lease that each commit stores with the offsets.

final class TableWriter {
    /// How long a commit keeps other writers out, as an SQL interval. It spans three commits of an idle feed.
    static let lease = "10 s"

    let name: String
    var hasWritten = false
    private let prefix: String

    /// `origin` names the destination and its sender, and stays the same across restarts.
    init(origin: String) {
        prefix = "\(origin) #"
        name = prefix + String(UInt64.random(in: 0 ... .max), radix: 16)
    }

    /// A restarted destination need not wait for its own lease to expire. It may take that over only once, so that two
    /// senders with the same origin, such as cloned machines, do not take turns.
    func mayFollow(_ holder: String) -> Bool { holder == name || !hasWritten && holder.hasPrefix(prefix) }
}
