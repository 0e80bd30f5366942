// Starts consuming the trials topic into the campaign store. This runs in the cockpit (rfmd's web UI). A trial is one
// customer's entry into a playbook (an automated campaign).
import Cockpit
import Codec
import Config
import Feed
import History
import Hosting
import Reporting
import Rules
import Settings
import Telemetry
import Worker

struct TrialFeedSetup {
    private let configuration: Configuration
    private let logger: Logger
    private let recorder: CampaignRecorder
    /// Whether the topic was in use when the cockpit started. A playbook that was removed may have left unread events
    /// behind.
    private let wasInUse: Bool

    init(_ configuration: Configuration, _ logger: Logger, _ recorder: CampaignRecorder) {
        (self.configuration, self.logger, self.recorder) = (configuration, logger, recorder)
        let (version, topic) = (configuration.version, configuration.outputs.trials)
        wasInUse =
            !version.playbooks.isEmpty || version.contact.readsFeedback || configuration.settings.cockpit.allowsEditing
            || (try? recorder.store.offsets(of: topic))?.isEmpty == false
        recorder.isCatchingUp = true
        if configuration.settings.cockpit.allowsEditing { return }
        // A move to another cluster would copy all actions since this position.
        try? recorder.store.forgetOffsets(of: configuration.outputs.actions)
    }

    /// Whether the daemon writes, or has written, to the topic.
    var isNeeded: Bool { wasInUse || recorder.expectsEvents }

    /// With editing, a second feed reads the withdrawals, which a sent campaign's file of recipients leaves out.
    func start(_ erased: ErasedIDs?) -> [TrialFeed] {
        [start("trials", configuration.outputs.trials, erased)]
            + (configuration.settings.cockpit.allowsEditing
                ? [start("actions", configuration.outputs.actions, erased)] : [])
    }

    private func start(_ name: String, _ topic: String, _ erased: ErasedIDs?) -> TrialFeed {
        let mayStartLate = topic == configuration.outputs.actions
        return TrialFeed(
            topic: topic, FeedPorts(configuration, cockpitFeed: name, logger), recorder, erased: erased,
            reportLoss: { [logger, recorder] partition, count in
                // No campaign was sent before editing was turned on, so older withdrawals do not matter.
                if mayStartLate && (try? recorder.store.offsets(of: topic))?[partition.partition] == nil { return }
                logger.log(
                    .warning, .campaignEventsLost, "campaign events were deleted before the cockpit read them",
                    [("topic", topic), ("partition", String(partition.partition)), ("records", String(count))],
                    id: "\(name) \(partition.partition)")
            })
    }
}
