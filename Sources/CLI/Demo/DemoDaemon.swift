// Sets up the daemon of `rfmd demo`, on an embedded log in a scratch folder.
import Config
import Daemon
import LocalLog
import Model
import Settings
import Setup
import SnapshotStore
import Telemetry
import TextIO
import Topics
import Worker

/// The folder is removed when this value is released, or when the process is killed.
package struct DemoDaemon {
    package static let input = "shop.events"
    /// The playbook (automated campaign) to which the simulated shoppers respond. The demo's other playbook has too few
    /// customers for a verdict.
    package static let reminder = "abandoned_cart"
    private static let folderAdvice = "The demo keeps its data in a temporary folder: set TMPDIR to choose another disk"

    package let configuration: Configuration
    package let service: Service
    private let folder: ScratchFolder

    /// With a `receiver`, the configuration also has what only the cockpit shows: a destination, and editing.
    package init(_ receiver: DemoReceiver?) throws(TextFailure) {
        do {
            folder = try ScratchFolder()
            if let problem = Self.lackOfSpace(in: folder) { throw TextFailure(text: problem) }
            // TMPDIR may be a relative path, which `data` must not be.
            let text = Self.text(data: resolvedPath(folder.path) ?? folder.path, receiver)
            configuration = try Configuration.load(text: text, file: "demo", origin: .operatorFile)
            service = try Self.service(configuration)
        } catch let error as SettingsProblems {
            throw TextFailure(text: error.text)
        } catch { throw TextFailure(text: "\(failureText(error))\n\(Self.folderAdvice)") }
    }

    /// Words an error of the running demo. The log's own words for a full disk are meant for a shop, which can wait.
    package func failure(_ error: any Error) -> TextFailure {
        TextFailure(text: Self.lackOfSpace(in: folder).map { "\($0)\n\(Self.folderAdvice)" } ?? failureText(error))
    }

    private static func lackOfSpace(in folder: ScratchFolder) -> String? {
        guard LocalLog.isDiskFull(at: folder.path) else { return nil }
        return "the disk of \(folder.path) has less than \(LocalLog.reserveBytes >> 20) MiB free"
    }

    private static func service(_ configuration: Configuration) throws -> Service {
        let client = configuration.brokers(instance: configuration.instance)
        switch TopicPreparation(configuration, try client.admin()).prepare() {
        case .success(let (topics, cluster)):
            let storage = try FileSnapshotStorage(
                folder: configuration.settings.snapshots.folder.value, instance: client.instance)
            let environment = Service.Environment(
                client, configuration.outputs, topics, cluster: cluster, allowsRebuild: false)
            return try Service(configuration, environment, storage: storage, logger: Logger(minimum: .error))
        case .failure(.transport(let failure)): throw failure
        case .failure(let problem): preconditionFailure("a new log was refused: \(problem)")
        }
    }

    private static func text(data: String, _ receiver: DemoReceiver?) -> String {
        """
        instance: demo
        data: \(YAMLText.quoted(data))
        kafka: { group: rfmd-demo }
        partitions: 4
        inputs: [ { topic: \(input) } ]
        time: { clock: event }
        preset: [adaptive, personas]
        attributes: { region: text, born: date, customer_type: text, marketing: consent, name: contact, email: contact }
        dimensions: [category, product, channel, coupon]
        actions: [view, cart, share, review]
        campaigns: { feedback: true, margin: 40% }
        playbooks:
          - { name: \(reminder), trigger: { tag: abandoned_cart }, holdout: 50%, again: 60d,
              favourite: category, cost: "0.05", cost_per_order: "6", measure: { for: 7d } }
          - name: win_back
            trigger: { warning: overdue }
            wait: 1d
            when: spend_total >= 100
            again: 60d
            holdout: 30%
            arms:
              - { name: letter, cost: "0.80" }
              - { name: coupon, with: { code: BACK10 }, cost: "0.05", cost_per_order: "10" }
        snapshots: { every: 5s }
        cockpit: { editing: \(receiver != nil) }
        \(receiver.map { "destinations: [\($0.destination)]" } ?? "")
        """
    }
}
