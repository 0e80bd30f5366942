// The destination status shown in the operations view. The sender (`rfmd deliver`) reports it at /status.
import Intake
import Model

package struct DestinationsReport {
    /// The body of the sender's response, or the reason why the request failed.
    let status: Result<String, TextFailure>

    package init(status: Result<String, TextFailure>) {
        self.status = status
    }

    private static let counts: [StaticString] = [
        "read", "skipped", "waiting", "sending", "done", "refused", "in_doubt", "discarded", "lost",
    ]

    /// Writes the `delivery` member. Fields are copied one by one, because the response may come from another program
    /// listening at that address.
    package func write(to json: JSONWriter) {
        let body = Array(((try? status.get()) ?? "").utf8)
        if Document.reading(body, { write(root: $0, to: json) }) == nil { write(root: nil, to: json) }
    }

    private func write(root: Node?, to json: JSONWriter) {
        let list = root?.member("destinations").flatMap { $0.isArray ? Array($0.children) : nil }
        let destinations = list?.allSatisfy(DestinationsReport.isDestination) == true ? list : nil
        json.object("delivery") {
            switch status {
            case .failure(let failure): json.string("problem", failure.text)
            case .success:
                json.string("problem", destinations == nil ? "another program is listening at deliver.listen" : nil)
            }
            json.objects("destinations", destinations ?? []) { destination in write(destination, to: json) }
            let orphans = root?.elements("orphaned") ?? []
            if destinations != nil && !orphans.isEmpty {
                json.objects("orphaned", orphans) { orphan in write(orphan: orphan, to: json) }
            }
        }
    }

    private static func isDestination(_ node: Node) -> Bool {
        (["name", "kind", "state"] as [StaticString]).allSatisfy { node.member($0)?.isString == true }
            && counts.allSatisfy { node.member("counts")?.member($0)?.isNumber == true }
    }

    private func write(orphan: Node, to json: JSONWriter) {
        for name in ["name", "first_expires_at", "last_expires_at", "moves_to"] as [StaticString] {
            json.string("\(name)", orphan.string(name))
        }
        for name in ["messages", "actions"] as [StaticString] { json.copyNumber(name, of: orphan) }
    }

    private func write(_ destination: Node, to json: JSONWriter) {
        for name in ["name", "kind", "state", "reason"] as [StaticString] {
            json.string("\(name)", destination.member(name)?.text)
        }
        json.object("counts") {
            for name in DestinationsReport.counts { json.copyNumber(name, of: destination.member("counts")) }
            // A sender that has not been restarted since an upgrade does not report these two counts.
            for name in ["expired", "withdrawn"] as [StaticString]
            where destination.member("counts")?.member(name) != nil {
                json.copyNumber(name, of: destination.member("counts"))
            }
        }
        json.copyNumber("lag", of: destination)
        json.copyNumber("oldest_seconds", of: destination)
        json.bool("is_full", destination.member("is_full").map(\.asText) == "true")
        if let problem = destination.string("problem") { json.string("problem", problem) }
        if let cause = destination.string("held_for") {
            json.copyNumber("held", of: destination)
            json.string("held_for", cause)
        }
        if case let undelivered = destination.elements("undelivered"), !undelivered.isEmpty {
            json.objects("undelivered", undelivered) { each in
                for name in ["playbook", "cause"] as [StaticString] { json.string("\(name)", each.string(name)) }
                json.copyNumber("count", of: each)
            }
        }
        guard let actions = destination.member("actions"), actions.isArray else { return }
        json.objects("actions", Array(actions.children)) { arm in
            for name in ["playbook", "arm"] as [StaticString] { json.string("\(name)", arm.string(name)) }
            for name in ["skipped_again", "skipped_cap"] as [StaticString] { json.copyNumber(name, of: arm) }
        }
    }
}

extension JSONWriter {
    fileprivate func copyNumber(_ name: StaticString, of parent: Node?) {
        measurement("\(name)", parent?.member(name)?.measurement)
    }
}
