// Derives the cockpit's options from the configuration.
import Cockpit
import Codec
import Config
import Model
import Processes
import Settings
import Threads
import Worker

extension Cockpit.Options {
    package init(_ configuration: Configuration) {
        let settings = configuration.settings.cockpit
        self.init(customerLink: settings.customerLink?.value, followUp: settings.followUp?.value) { ladders in
            let client = configuration.brokers(instance: "\(configuration.instance)-cockpit")
            do throws(TransportFailure) {
                return .success(try client.endOffsets(of: configuration.outputs, ladders))
            } catch { return .failure(.init(text: error.text)) }
        }
        areActionsPaused = { [reader = PauseReader(configuration)] () throws(TextFailure) in try reader.read().isPaused
        }
        describesCluster = configuration.settings.terms.describesCluster
        apply(configuration)
    }

    /// Sets the options whose keys need no restart (`ReloadRule.table`). A start and a reload both call this.
    package mutating func apply(_ configuration: Configuration) {
        fitHorizon = configuration.fitHorizon
        identity = configuration.identity
        playbookLabels = configuration.playbookLabels
        shopName = configuration.settings.cockpit.report.shop
        publicURL = configuration.settings.deliver.cockpitURL?.value
    }

    package init(
        customerLink: String? = nil, followUp: String? = nil,
        ends: @escaping EndOffsetFetcher = { _ in .failure(.init(text: "a state file has no event topics")) }
    ) {
        self.init(
            customerLink: customerLink, followUpRule: followUp, version: programVersion,
            startedAt: TrustedClock.systemClocks().real,
            compileRules: { file in
                if let version = file.withUnsafeBytes({ Version(encoded: $0) }), let rules = try? version.ruleset() {
                    return .success((version, rules))
                }
                do throws(SettingsProblems) {
                    let loaded = try Configuration.load(text: file, file: "the configuration", origin: .request)
                    return .success((loaded.version, loaded.rules))
                } catch {
                    return .failure(.init(text: error.text))
                }
            }, fetchEndOffsets: ends)
    }
}
