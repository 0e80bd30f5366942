// With failover, only the active sender's queues count, because a takeover replaces any other. This finds out whether
// the subcommands of `rfmd deliver` may use those on this machine.
import Config
import Delivery
import Folders
import Glibc
import Hosting
import Intake
import Model
import Options
import Reporting
import SenderService
import Settings
import TextIO
import Threads

extension DeliverCommand {
    func requireActiveSender() throws(TextFailure) {
        guard configuration.settings.deliver.failsOver else { return }
        // A sender that has just been started needs a few seconds for the election.
        let (board, deadline) = (StatusBoard(hasAllServices: false), TrustedClock.monotonic() + 15_000)
        while isSenderActive == false && TrustedClock.monotonic() < deadline {
            if (try? board.status(of: .sender, at: configuration.settings.deliver.listen))?.role != nil { break }
            usleep(200_000)
        }
        if let referral { throw TextFailure(text: referral) }
        if SenderLock.isHeld(in: configuration.settings.deliver.folder.value) { return }
        printError("warning: this machine's sender is stopped, so its queues do not count if another has taken over\n")
    }

    /// Says where to go instead, if this machine's queues are known not to count.
    var referral: String? {
        let isActive = isSenderActive
        guard configuration.settings.deliver.failsOver && isActive != true else { return nil }
        let active = StatusCommand.groupHealth(configuration, invocation)?.group?.otherActiveSenders.first
        if active == nil && isActive == nil { return nil }
        return "this machine's sender is not the active one: run this on \(active ?? "that one's machine")"
    }

    /// Nil unless a sender with failover responds on this machine.
    var isSenderActive: Bool? {
        guard configuration.settings.deliver.failsOver else { return nil }
        var isActive: Bool?
        configuration.readSenderStatus { isActive = $0.member("is_active").map { $0.asText == "true" } }
        return isActive
    }
}
