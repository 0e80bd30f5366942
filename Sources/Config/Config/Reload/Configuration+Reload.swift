// Finds the configuration changes that a reload cannot apply, and says what applies them instead.
import Intake
import Model
import Settings
import Worker

extension Configuration {
    /// Returns why services that run with `running` cannot reload this configuration. `started` and `partitions`
    /// describe the topics that the daemon writes to.
    package func reloadProblems(
        of services: [ServiceName] = [.daemon], after running: Configuration, writingTo started: OutputTopics? = nil,
        partitions: Int32? = nil, canAddInputs: Bool = false
    ) -> [String] {
        let problems = services.contains(.daemon) ? changesBeyondRestart(after: running, partitions: partitions) : []
        let keys = keysRequiringRestart(of: services, after: running, writingTo: started, canAddInputs: canAddInputs)
        // A restart would apply the other changes too, so it is advised only once they are gone.
        if !problems.isEmpty || keys.isEmpty { return problems }
        let advice =
            "these keys are only read at start-up: \(keys.joined(separator: ", ")). Restart rfmd, or revert them"
        if settings.address == running.settings.address { return [advice] }
        return [
            "\(advice). To take the state to another folder or another cluster, follow docs/operate/move.md instead"
        ]
    }

    /// Returns the topics of the new inputs, or none if an input of `running` is gone or is read in another way.
    package func inputs(addedTo running: Configuration) -> [String] {
        let (direct, mapped) = (directInputs, inputSources.map(\.topic))
        let (oldDirect, oldMapped) = (running.directInputs, running.inputSources.map(\.topic))
        guard oldDirect.allSatisfy(direct.contains), oldMapped.allSatisfy(mapped.contains) else { return [] }
        return (direct + mapped).filter { !(oldDirect + oldMapped).contains($0) }
    }

    /// Describes the changes that a restart would ignore, or after which it would not find the state. `partitions` is
    /// the number that the topics have, if it is known.
    package func changesBeyondRestart(after running: Configuration, partitions: Int32? = nil) -> [String] {
        let change = ReloadRule.Change(old: running, new: self, partitions: partitions)
        return ReloadRule.table.compactMap { rule in
            if case .otherSteps(let advice) = rule.need { advice(change) } else { nil }
        }
    }

    /// Returns the keys that differ from `running`, and that one of the services reads only at its start.
    /// `ReloadRule.Change` explains the other parameters.
    package func keysRequiringRestart(
        of services: [ServiceName] = [.daemon], after running: Configuration, writingTo started: OutputTopics? = nil,
        canAddInputs: Bool = false
    ) -> [String] {
        let change = ReloadRule.Change(old: running, new: self, startedTopics: started, canAddInputs: canAddInputs)
        return ReloadRule.table.compactMap { rule in
            guard case .restart(let readers, let isChanged) = rule.need else { return nil }
            return readers.contains(where: services.contains) && isChanged(change) ? rule.key : nil
        }
    }

    /// Throws if a service that has its own process would need a restart.
    package func requireNoRestart(of service: ServiceName, after running: Configuration) throws(TextFailure) {
        let keys = keysRequiringRestart(of: [service], after: running)
        if keys.isEmpty { return }
        throw TextFailure(text: "changing \(keys.joined(separator: ", ")) requires restarting the \(service)")
    }
}
