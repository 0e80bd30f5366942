// Starts a `FitWatcher`, which polls a Kafka topic for newly published fits. A fit is the churn model and population
// statistics that `rfmd fit` computes.
import Threads
import Worker

extension FitWatcher {
    package static func started(_ catalog: FitCatalog, _ client: any Brokers, _ outputs: OutputTopics) -> FitWatcher {
        let watcher = FitWatcher(catalog, group: client.group, topic: outputs.versions, clock: TrustedClock()) {
            () throws(TransportFailure) in try client.reader("fits")
        }
        watcher.start()
        return watcher
    }
}
