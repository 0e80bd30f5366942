// Sends the sample messages of `rfmd deliver test` and of the cockpit to a destination (a webhook, chat or marketing
// system). The messages are marked as tests. Sending them involves neither Kafka nor the delivery queue.
import Codec
import HTTPClient
import Intake
import Model
import Webhooks

/// What has become of a sample.
package struct SampleResult {
    package let outcome: WebPool.Outcome
    /// What that outcome means for this kind of destination.
    package let verdict: Verdict
}

extension Destination {
    /// The customer id used in sample messages.
    package static let sampleCustomer = "rfmd-test"

    /// Whether the destination's own body names a recipient. A sample then needs an address, and rfmd invents none.
    package var bodyHasRecipient: Bool { body?.contacts.isEmpty == false }

    /// Sends one `rfm.test.v1` event, and waits for the receiver's verdict. `now` is in ms since 1970. A marketing
    /// system gets `address`, if there is one, as the configured identifier.
    package func sendSample(to address: String? = nil, now: Int64) -> SampleResult {
        send(sampleRequest(to: address, now: now), now: now)
    }

    func sampleRequest(to address: String? = nil, now: Int64) -> WebPool.Request {
        let message = sample(id: "test-\(now)", type: .test, members: "", to: address, now: now)
        return request(for: message, now: now)
    }

    /// Sends one action event for an arm (a variant) of a playbook (an automated campaign). `parameters` holds the
    /// arm's `with` setting. `onStandIns` gets the names of the body's fields whose values are made up, if there are any.
    package func sendSampleAction(
        of route: ActionPolicy.Route, parameters: [String: String], to address: String? = nil, now: Int64,
        onStandIns: ([String]) -> Void = { _ in }
    ) -> SampleResult {
        // A receiver drops a repeated id, and the samples of several arms may share a millisecond.
        let trial = "\(now)-\(Digest(of: Array(route.arm.utf8)).short)"
        let with = parameters.sorted { $0.key < $1.key }.map { "\($0.key.quotedJSON):\($0.value.quotedJSON)" }
        let members = """
            ,"playbook":\(route.playbook.quotedJSON),"phase":"00000000","arm":\(route.arm.quotedJSON),\
            "trial":"test-\(trial)","with":{\(with.joined(separator: ","))},"triggered_at":"\(CivilTime.text(now))",\
            "expires_at":"\(CivilTime.text(now + 3_600_000))"
            """
        let message = sample(id: "test-action-\(trial)", type: .actionDue, members: members, to: address, now: now)
        let standIns = body.map { CustomWebhook.standIns(in: message, for: $0) } ?? []
        if !standIns.isEmpty { onStandIns(standIns) }
        return send(request(for: message, now: now), now: now)
    }

    /// Returns why the receiver did not confirm a sample of this event type, or nil if it did. The reason has no secrets.
    package func problem(withSample result: SampleResult, type: EventType) -> (reason: String, advice: String)? {
        let acceptance = "that the destination accepts events of type \(type.rawValue)"
        let (reason, advice): (String, String)
        switch result.verdict {
        case .done(let refused) where refused.isEmpty: return nil
        case .done(let refused): (reason, advice) = (refused.values.first ?? "", "Check the destination's settings")
        case .rejected(let text) where body != nil:
            (reason, advice) = (text, "Check the body against the API's documentation")
        case .misconfigured(let text) where body != nil || !headers.isEmpty:
            (reason, advice) = (text, "Check the destination's URL, method and headers")
        case .rejected(let text) where kind.isMarketing, .refused(let text):
            (reason, advice) = (text, "Check \(acceptance)")
        case .rejected(let text):
            (reason, advice) = (text, "Check the secret, the clocks of both machines, and \(acceptance)")
        case .slowDown: (reason, advice) = ("the destination is rate limiting requests", "Try again later")
        case .unavailable(let text): (reason, advice) = (text, "Check that the destination is running and reachable")
        case .unknown(let text): (reason, advice) = (text, "The sample may have arrived: check the destination")
        case .misconfigured(let text): (reason, advice) = (text, "Check the destination's URL and secrets")
        case .gone(let text): (reason, advice) = (text, "The destination has retired this URL: configure a new one")
        }
        return (redacted(reason), advice)
    }

    /// `members` holds additional JSON members for `data`, with a leading comma.
    private func sample(id: String, type: EventType, members: String, to address: String?, now: Int64) -> Message {
        let customer = Destination.sampleCustomer
        let json = """
            {"specversion":"1.0","id":"\(id)","source":"/rfmd/test","type":"\(type.rawValue)","subject":"\(customer)",\
            "time":"\(CivilTime.text(now))","datacontenttype":"application/json","data":{"customer_id":"\(customer)","test":true\(members)}}
            """
        var message = Message(number: 0, id: id, body: Array(json.utf8))
        message.contact = (address ?? testAddress).map { Secret($0) }
        if let contact { message.contacts[contact.attribute] = message.contact }
        return message
    }

    private func request(for message: Message, now: Int64) -> WebPool.Request {
        switch kind.implementation {
        case let chat as any ChatKind.Type:
            var digest = ChatDigest()
            if let event = message.event(Document()) {
                if event.action == nil {
                    digest.add(event)
                } else {
                    digest = ChatDigest(actions: [event], names: [:], for: self)
                    digest.isTest = true
                }
            }
            return chat.request(for: digest, to: self, now: now)
        case let kind as any EventKind.Type:
            return kind.request(for: [message], to: self, now: now).request
        default: preconditionFailure("a destination kind must be a ChatKind or an EventKind")
        }
    }

    private func send(_ request: WebPool.Request, now: Int64) -> SampleResult {
        let pool = WebPool(for: self)
        pool.start(request, tag: 0)
        while true {
            guard let (_, outcome) = pool.poll(1_000).first else { continue }
            return SampleResult(outcome: outcome, verdict: verdict(on: outcome, count: 1, now: now))
        }
    }
}
