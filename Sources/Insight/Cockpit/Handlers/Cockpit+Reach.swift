// Handles GET /v1/playbooks/reach, which estimates how many customers each playbook (an automated campaign) would have
// reached in the last 90 days. Also computes that estimate for a configuration that `rfmd whatif` previews.
import Analysis
import Codec
import HTTPServer
import Reporting
import Rules
import Synchronization

/// Lets only one request at a time replay past orders, to limit memory and CPU use.
final class ReachReplays: Sendable {
    fileprivate let running = Mutex(())
    let cache = ResultCache<PlaybookReach>()
}

extension Cockpit {
    /// Responds with the reach of the running playbooks. The result may be a few minutes old.
    func playbookReach() throws(Problem) -> HTTPResponse {
        let (active, replays) = (try fitter.shards.activeRules(), reachReplays)
        let reach = try replays.running.withLock { _ throws(Problem) in
            try replays.cache.value("\(active.digest)", requiresFresh: false) { () throws(Problem) in
                try replay(active.version)
            }
        }
        return HTTPResponse(200, .whole(reach.json), type: RowFormat.json.contentType)
    }

    /// Returns the reach of the playbooks in `version`, or nil if it has none. The version must be valid.
    func reach(of version: Version) throws(Problem) -> PlaybookReach? {
        if version.playbooks.isEmpty { return nil }
        return try reachReplays.running.withLock { _ throws(Problem) in try replay(version) }
    }

    private func replay(_ version: Version) throws(Problem) -> PlaybookReach {
        let end = try fitter.shards.scan { _, time in time }.compactMap(\.self).max() ?? options.now()
        if version.playbooks.isEmpty { return PlaybookReach(end: end, playbooks: []) }
        var contacts: [String: String] = [:]
        for case let destination? in version.playbooks.flatMap(\.destinations) {
            contacts[destination] = options.editor?.file.contact(of: destination)
        }
        return try PlaybookReach(fitter.shards, version, until: end, contacts: contacts)
    }
}
