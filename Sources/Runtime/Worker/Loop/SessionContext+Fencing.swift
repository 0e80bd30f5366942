// Determines whether a worker's producer or static group member was fenced by a second process, or by a delayed request
// of its own.
import Model
import Threads

extension SessionContext {
    /// Returns the failure to act on after the producer or the group member was fenced.
    ///
    /// A second process with the same instance name replaces both of them. In that case the result is `.fenced` and
    /// this process must exit, or the two would fence each other forever. If only one of them was replaced, the worker
    /// starts a new session, which means starting over with new Kafka clients.
    func diagnosis(ofFencing text: String) -> TransportFailure {
        if !member.isReplaced {
            // Check the member first. A transaction also fails with a fencing error when only the member was replaced.
            let diagnosis = member.diagnosis(ofFencing: text, within: options.fencingTimeoutMilliseconds)
            guard case .fenced = diagnosis else { return diagnosis }
        }
        return diagnosis(ofReplacement: text)
    }

    /// Checks whether the producer was replaced as well as the member. If only the member was replaced, the cause was
    /// one of its own JoinGroup requests, which a slow network delivered after the retry. A new session can then
    /// continue.
    private func diagnosis(ofReplacement text: String) -> TransportFailure {
        let until = ports.clock.elapsed() + options.fencingTimeoutMilliseconds
        while !control.stopRequested {
            // The second process may still be starting, so probe one last time after the timeout has expired.
            let isLastProbe = ports.clock.elapsed() >= until
            if isProducerReplaced(until: max(until, ports.clock.elapsed() + 2_000)) { return .fenced(text) }
            if isLastProbe { break }
            pause(min(until, ports.clock.elapsed() + 1_000))
        }
        return .abort("\(text): caused by a delayed request from this process")
    }

    /// Probes the producer by starting and aborting a transaction. Returns true if that fails with a fencing error.
    /// Returns false if the broker does not respond in time.
    private func isProducerReplaced(until: Int64) -> Bool {
        // Let the job in flight finish first. Ignore its failure, which may have been caused by the member rather than
        // the producer.
        while !committer.isIdle {
            if ports.clock.elapsed() >= until || control.stopRequested { return false }
            pause(ports.clock.elapsed() + 20)
            do throws(TransportFailure) { _ = try committer.takeReport() } catch { continue }
        }
        committer.abort(in: [journal(of: 0)], .none)
        while ports.clock.elapsed() < until && !control.stopRequested {
            do throws(TransportFailure) {
                if try committer.takeReport() != nil { return false }
            } catch {
                if case .fenced = error { return true }
                return false
            }
            pause(ports.clock.elapsed() + 20)
        }
        return false
    }

    private func pause(_ until: Int64) {
        while ports.clock.elapsed() < until && !control.stopRequested {
            control.statusStore.feedWatchdog()
            member.source.wait(timeout: 20)
        }
    }
}
