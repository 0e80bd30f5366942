// Says why a source or a destination waits, and how to enter its secret. A restored shop starts without its secrets.
import Delivery
import Glibc
import HTTPClient
import Settings
import TextIO
import Webhooks

package struct MissingSecret: Error, Equatable {
    package let text: String
    package let remedy: String

    /// Removes the secrets that cannot be read from `problems`. Returns nil if there are none.
    init?(of subject: String, taking problems: inout [Configuration.DestinationProblem], command: [String]?) {
        let reasons = problems.filter(\.isUnavailable).map(\.problem.message)
        if reasons.isEmpty { return nil }
        problems.removeAll(where: \.isUnavailable)
        text = "\(subject) waits for a secret: \(reasons.joined(separator: "; "))"
        remedy = Self.remedy(command: command)
    }

    init?(of destination: DestinationSettings, taking problems: inout [Configuration.DestinationProblem]) {
        let (name, kind) = (destination.name.value, destination.kind.name)
        self.init(
            of: "the destination '\(name)'", taking: &problems,
            command: ["destination", kind] + (name == kind ? [] : ["--name", name]))
    }

    /// `command` is what follows `rfmd add`.
    static func remedy(command: [String]?) -> String {
        let user = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_name) } ?? String(geteuid())
        let byFile =
            "run 'install -m 600 -o \(user) /dev/stdin FILE' with that file, paste the secret, press Enter and Ctrl-D, "
            + "and run 'rfmd reload'"
        return byFile + (command.map { ". Or enter it with: \(ShellText.line(["rfmd", "add"] + $0))" } ?? "")
    }
}

extension Configuration {
    /// Returns the heartbeat's address, or why it cannot be used. Returns nil if there is no heartbeat.
    package func heartbeatURL() -> Result<Secret, MissingSecret>? {
        guard let heartbeat = settings.heartbeat else { return nil }
        var problems: [DestinationProblem] = []
        let url = readSecret(heartbeat.url, &problems) { WebPool.problem(withURL: $0.revealed()) }
        problems = problems.map { ($0.problem, isUnavailable: true) }
        return MissingSecret(of: "the heartbeat", taking: &problems, command: nil).map { .failure($0) }
            ?? url.map { .success($0) }
    }

    /// The secrets of the destinations and the routes that this process cannot read.
    package var unreadableSecrets: [SettingsProblem] {
        (receiveProblems() + destinationProblems()).filter(\.isUnavailable).map(\.problem)
    }
}
