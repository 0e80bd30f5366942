// Sends a test of each arm of a draft's playbooks. It publishes nothing, so nobody enters and nothing is counted.
import Codec
import HTTPServer
import Model
import Reporting
import Rules
import Worker

/// A test action. It has no recipient, because the sender always names `test_to`, or a made-up customer.
package struct SampleAction: Sendable, Equatable {
    package var destination: String
    package var playbook: String
    package var arm: String
    package var parameters: [String: String]

    package init(destination: String, playbook: String, arm: String, parameters: [String: String]) {
        (self.destination, self.playbook, self.arm, self.parameters) = (destination, playbook, arm, parameters)
    }
}

extension Cockpit {
    func sendSamples(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let state = try editState()
        let edits = try EditDraft(request.body, state.file, now: options.now).proposedEdits(state.file)
        let drafted = edits.map(\.object).filter { $0.kind == .playbook }.map(\.name)
        guard drafted.count == 1 else { throw .invalidEdit("changes", "a test needs exactly one campaign") }
        do { _ = try state.file.applying(edits, after: state.inForce.edits) } catch { throw error.problem }
        let playbook = state.unpausedPlaybooks(after: edits).first { $0.name == drafted[0] }
        let samples = zip(playbook?.arms ?? [], playbook?.destinations ?? []).compactMap { arm, destination in
            destination.map {
                SampleAction(destination: $0, playbook: drafted[0], arm: arm.name, parameters: arm.parameters)
            }
        }
        if samples.isEmpty { throw .invalidEdit("changes", "a test needs a destination: set 'to'") }
        for sample in samples {
            do { try options.sendSample(sample) } catch {
                throw Problem(502, "the test was not confirmed", "\(sample.destination): \(error.text)")
            }
        }
        return json { json in
            json.objects("sent", samples) { sample in
                json.string("arm", sample.arm)
                json.string("destination", sample.destination)
                if state.file.hasTestAddress(sample.destination) { json.bool("to_test_address", true) }
            }
        }
    }
}
