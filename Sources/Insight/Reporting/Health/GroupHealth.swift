// The health of a whole group, as one of its services or a command sees it (docs/operate/group.md). It follows from the
// latest reports and the running time alone, so everybody who has read the same reports comes to the same result.
import Codec
import Intake
import Model
import Worker

package struct GroupHealth: Equatable, Sendable {
    /// A service counts as dead once it has not reported for this long, in ms.
    package static let silenceMilliseconds: Int64 = 30_000
    /// An instance is forgotten once the daemons have run for this long without it, in ms.
    private static let memoryMilliseconds = CivilTime.millisecondsPerDay
    /// How long a change of the rules or the inputs may take to reach every machine, in ms.
    static let rolloutMilliseconds: Int64 = 600_000

    /// The instance whose view this is.
    package let viewer: String
    /// The instances of the group's last day of running that no new name has replaced, by service and then by name.
    package let members: [InstanceReport]
    /// Why the viewer cannot use the topic. There are no members then.
    package private(set) var failure: String?
    private let time: RunningTime
    private let required: [ServiceName]

    package init(_ reports: [InstanceReport], at time: RunningTime, required: Set<ServiceName>, viewer: String) {
        (self.viewer, self.time) = (viewer, time)
        self.required = ServiceName.allCases.filter(required.contains)
        let recent = reports.filter { time.ofDaemons - $0.time.ofDaemons < Self.memoryMilliseconds }
        members = ServiceName.allCases.flatMap { service in
            Self.withoutReplaced(recent.filter { $0.service == service }, at: time).sorted { $0.instance < $1.instance }
        }
    }

    package init(failure: String, viewer: String) {
        self.init([], at: RunningTime(), required: [], viewer: viewer)
        self.failure = failure
    }

    /// Each new name replaces one instance that had made its last report before the name first appeared.
    private static func withoutReplaced(_ reports: [InstanceReport], at time: RunningTime) -> [InstanceReport] {
        var newcomers = reports.map(\.firstOffset).sorted()
        return reports.sorted { $0.offset < $1.offset }.filter { report in
            guard !report.isRunning(at: time), let index = newcomers.firstIndex(where: { $0 > report.offset }) else {
                return true
            }
            newcomers.remove(at: index)
            return false
        }
    }

    package var running: [InstanceReport] { members.filter { $0.isRunning(at: time) } }
    package var daemons: [InstanceReport] { members.filter { $0.service == .daemon } }
    package var runningDaemons: [InstanceReport] { running.filter { $0.service == .daemon } }

    /// Returns the daemons whose last report is less than this many ms old, even if it says that they have stopped.
    package func daemons(heardWithin milliseconds: Int64) -> [InstanceReport] {
        daemons.filter { time.ofAnyService - $0.time.ofAnyService < milliseconds }
    }

    /// Returns `ready`, `not_ready`, `standby`, `stopped`, `failed` or `silent`.
    package func condition(of member: InstanceReport) -> String {
        if member.isRunning(at: time) && member.status.role == .standby { return "standby" }
        if member.isRunning(at: time) { return member.status.daemon.failedChecks.isEmpty ? "ready" : "not_ready" }
        return member.state == .running ? "silent" : member.state.rawValue
    }

    /// Returns the number of the rules in a member's file, if any daemon has told it.
    package func rulesNumber(of member: InstanceReport) -> Int? {
        let numbers = daemons.filter { $0.file.rules == member.file.rules }.compactMap(\.status.daemon.rulesNumber)
        return numbers.filter { $0 > 0 }.max()
    }

    // MARK: Problems

    /// The problems of the group as such, which no service reports about itself.
    package var problems: [HealthProblem] {
        if let failure {
            let remedy = "check the brokers, and grant the ACLs of 'rfmd validate --acls'"
            return [HealthProblem(.groupUnknown, "the other machines' health is unknown: \(failure)", remedy: remedy)]
        }
        return required.flatMap(absences) + abandonedShards + differences
    }

    private func absences(of service: ServiceName) -> [HealthProblem] {
        let remedy = "see why in its log, and start it again"
        let gone = members.filter { $0.service == service && !$0.isRunning(at: time) }
        guard running.contains(where: { $0.service == service }) else {
            let text =
                "no \(service) is running" + (gone.max { $0.offset < $1.offset }.map { ": \($0.departure)" } ?? "")
            let first = "start one, and give its file the key 'services' too"
            let again = gone.allSatisfy { $0.state == .stopped } ? "start it again" : remedy
            return [HealthProblem(.serviceAbsent, text, remedy: gone.isEmpty ? first : again)]
        }
        return gone.filter { $0.state != .stopped }.map {
            let other = $0.state == .failed ? "" : ", or start another under a new name"
            return HealthProblem(.serviceSilent, $0.departure, remedy: remedy + other)
        }
    }

    /// A daemon that has stopped cleanly is a problem only if the others have had time to take its shards, and have not.
    private var abandonedShards: [HealthProblem] {
        let serving = runningDaemons.map(\.status.daemon)
        guard let last = daemons.filter({ !$0.isRunning(at: time) }).max(by: { $0.offset < $1.offset }),
            last.state == .stopped, time.ofAnyService - last.time.ofAnyService >= UnservedShards.patienceMilliseconds,
            serving.allSatisfy(\.failedChecks.isEmpty), let count = serving.compactMap(\.groupShards).max(),
            case let missing = Int(count) - Set(serving.flatMap(\.shards.keys)).count, missing > 0
        else { return [] }
        let text = "\(last.departure), and no other instance reports \(missing.counted("shard"))"
        let remedy = "start it again with the key 'services', or see in the others' logs why they have not taken over"
        return [HealthProblem(.serviceSilent, text, remedy: remedy)]
    }

    /// The receiver is left out, because it reads neither the rules nor the mappings.
    private var differences: [HealthProblem] {
        let settled = running.filter {
            $0.service != .receiver && time.ofAnyService - $0.fileSince >= Self.rolloutMilliseconds
        }
        let remedy = "put the same file on every machine, and run 'rfmd reload' on each"
        if Set(settled.map(\.file.inputs)).count > 1 {
            let text = list(settled, by: \.file.inputs) {
                "\($0.file.inputs) (\($0.file.topics.joined(separator: ", ")))"
            }
            let advice =
                "\(remedy), or restart it for other topics; a second installation needs its own group and topics"
            return [HealthProblem(.inputsDiffer, "the inputs have differed for ten minutes: \(text)", remedy: advice)]
        }
        guard Set(settled.map(\.file.rules)).count > 1 || settled.contains(where: \.isOutdated) else { return [] }
        let text = list(members.filter { $0.service == .daemon || settled.contains($0) }, by: \.file.rules) { member in
            rulesNumber(of: member).map { "rules \($0)" } ?? "rules that are not in force"
        }
        let newest = daemons.compactMap(\.status.daemon.newestRulesNumber).max().map { "; the newest are \($0)" } ?? ""
        return [
            HealthProblem(.rulesDiffer, "the rules have differed for ten minutes: \(text)\(newest)", remedy: remedy)
        ]
    }

    /// Returns text such as "rules 2 on rfmd-1, rfmd-2; rules 1 on rfmd-3, rfmd-1 (sender)".
    private func list(
        _ reports: [InstanceReport], by key: (InstanceReport) -> String, title: (InstanceReport) -> String
    )
        -> String
    {
        Dictionary(grouping: reports, by: key).values.map { same in
            let names = same.map { $0.service == .daemon ? $0.instance : "\($0.instance) (\($0.service))" }
            return "\(title(same[0])) on \(names.joined(separator: ", "))"
        }.sorted().joined(separator: "; ")
    }

    // MARK: Encoding

    /// Writes the member `instances` for people and their programs.
    package func write(to json: JSONWriter) {
        json.objects("instances", members) { member in
            let isRunning = member.isRunning(at: time)
            json.string("service", member.service.rawValue)
            json.string("instance", member.instance)
            json.string("release", member.release)
            json.string("state", condition(of: member))
            json.timestamp("reported_at", member.writtenAt)
            json.number("rules", rulesNumber(of: member).map(Int64.init))
            json.bool("runs_intake", isRunning && member.status.sources != nil)
            json.array("shards") {
                for shard in member.status.daemon.shards.keys.sorted() where isRunning {
                    json.number(nil, Int64(shard))
                }
            }
        }
    }

    /// Writes the form in which /health passes it to another process.
    func encode(to json: JSONWriter) {
        json.string("viewer", viewer)
        json.string("failure", failure)
        json.strings("required", required.map(\.rawValue))
        json.object("time") { time.encode(to: json) }
        json.objects("members", members) { $0.encode(to: json) }
    }

    init(_ node: Node) {
        (viewer, failure) = (node.string("viewer") ?? "", node.string("failure"))
        required = node.elements("required").compactMap { $0.text.flatMap(ServiceName.init) }
        time = node.member("time").map(RunningTime.init) ?? RunningTime()
        members = node.elements("members").compactMap(InstanceReport.init)
    }
}

extension InstanceReport {
    fileprivate func isRunning(at now: RunningTime) -> Bool {
        state == .running && now.ofAnyService - time.ofAnyService < GroupHealth.silenceMilliseconds
    }

    /// Says how the service has gone.
    fileprivate var departure: String {
        let verb = state == .running ? "has not reported since" : "\(state) at"
        return "the \(service) on \(instance) \(verb) \(CivilTime.text(writtenAt).prefix(19))Z"
    }
}
