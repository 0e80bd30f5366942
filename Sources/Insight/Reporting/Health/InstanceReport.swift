// What one service tells the rest of its group every few seconds, through `rfm.health`
// (docs/development/formats/health.md).
import Codec
import Intake
import Model

/// How long a group has been running, in ms. Each service takes the highest time that it reads, and advances it while it
/// can reach the topic. So the time stands still during an outage, and it does not depend on any machine's wall clock.
package struct RunningTime: Equatable, Sendable {
    package var ofAnyService: Int64 = 0
    /// This part advances only while a daemon runs.
    package var ofDaemons: Int64 = 0

    package init() {}

    package mutating func advance(by milliseconds: Int64, as service: ServiceName) {
        ofAnyService += milliseconds
        if service == .daemon { ofDaemons += milliseconds }
    }

    package mutating func catchUp(with other: RunningTime) {
        (ofAnyService, ofDaemons) = (max(ofAnyService, other.ofAnyService), max(ofDaemons, other.ofDaemons))
    }
}

package struct InstanceReport: Equatable, Sendable {
    package enum State: String, Sendable { case running, stopped, failed }

    /// What a service's configuration file says.
    package struct File: Equatable, Sendable {
        /// The digests of the set of rules, and of the inputs alone.
        package var rules: String
        package var inputs: String
        /// The names of the inputs, sorted.
        package var topics: [String]

        package init(rules: String, inputs: String, topics: [String]) {
            (self.rules, self.inputs, self.topics) = (rules, inputs, topics)
        }
    }

    package var service: ServiceName
    package var instance: String
    package var release: String
    package var file: File
    package var state = State.running
    package var status = ServiceStatus()
    package var time = RunningTime()
    /// The running time at which the service got this file, or at which the group replaced its rules.
    package var fileSince: Int64 = 0
    /// The offsets of the first report under this name, and of this one.
    package var firstOffset: Int64 = 0
    package var offset: Int64 = 0
    /// The record's timestamp, in ms.
    package var writtenAt: Int64 = 0

    package init(_ service: ServiceName, instance: String, release: String, file: File) {
        (self.service, self.instance, self.release, self.file) = (service, instance, release, file)
    }

    /// Whether this is a daemon whose file has rules that the group has replaced.
    package var isOutdated: Bool { status.daemon.rulesNumber ?? 0 < status.daemon.newestRulesNumber ?? 0 }

    func encode(to json: JSONWriter) {
        json.string("service", service.rawValue)
        json.string("instance", instance)
        json.string("release", release)
        json.string("state", state.rawValue)
        json.string("rules", file.rules)
        json.string("inputs", file.inputs)
        json.strings("topics", file.topics)
        json.object("time") { time.encode(to: json) }
        json.number("file_since", fileSince)
        json.number("first_offset", firstOffset)
        json.number("offset", offset)
        json.number("written_at", writtenAt)
        json.raw("status", status.encoded)
    }

    /// Returns nil for a record that is no report, or that is about a service which only a later release has.
    init?(_ node: Node) {
        guard let service = node.string("service").flatMap(ServiceName.init), let instance = node.string("instance"),
            let state = node.string("state").flatMap(State.init), let time = node.member("time").map(RunningTime.init),
            let status = node.member("status").flatMap(ServiceStatus.init)
        else { return nil }
        let topics = node.elements("topics").compactMap(\.text)
        self.init(
            service, instance: instance, release: node.string("release") ?? "",
            file: File(rules: node.string("rules") ?? "", inputs: node.string("inputs") ?? "", topics: topics))
        (self.state, self.time, self.status) = (state, time, status)
        (fileSince, writtenAt) = (node.time(bounded: "file_since"), node.time(bounded: "written_at"))
        (firstOffset, offset) = (node.whole("first_offset") ?? 0, node.whole("offset") ?? 0)
    }
}

extension RunningTime {
    func encode(to json: JSONWriter) {
        json.number("any", ofAnyService)
        json.number("daemons", ofDaemons)
    }

    init(_ node: Node) {
        self.init()
        (ofAnyService, ofDaemons) = (node.time(bounded: "any"), node.time(bounded: "daemons"))
    }
}

extension Node {
    /// The bounds keep the arithmetic from overflowing, whatever another program has written.
    fileprivate func time(bounded name: StaticString) -> Int64 { min(max(whole(name) ?? 0, 0), Limits.latestTime) }
}
