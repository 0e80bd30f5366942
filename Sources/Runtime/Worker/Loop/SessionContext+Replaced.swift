// A worker whose name was taken over: by a second process, or by a request of its own that came late.
import Model

extension SessionContext {
    /// What it means that this producer, or this member, was replaced. A second process of its name replaces both: then this one must exit, or they
    /// would fence each other for ever.
    func verdict(onFencing text: String) -> TransportFailure {
        if !member.isReplaced {
            // A transaction may also have failed for its member.
            let verdict = member.verdict(onFencing: text, within: options.fencedMilliseconds)
            guard case .fenced = verdict else { return verdict }
        }
        return verdict(onReplacement: text)
    }

    /// If the producer was not replaced, too, a slow network delivered a request to join behind its repetition, and the next life goes on.
    private func verdict(onReplacement text: String) -> TransportFailure {
        let until = ports.clock.elapsed() + options.fencedMilliseconds
        while !control.stopRequested {
            // The second process may be about to begin: so the last question comes when the time is over.
            let isLast = ports.clock.elapsed() >= until
            if isProducerReplaced(until: max(until, ports.clock.elapsed() + 2_000)) { return .fenced(text) }
            if isLast { break }
            pause(min(until, ports.clock.elapsed() + 1_000))
        }
        return .abort("\(text): by a request of its own that came late")
    }

    /// Asked by a transaction that is aborted. False also if nobody answers in time.
    private func isProducerReplaced(until: Int64) -> Bool {
        // What is in flight ends first. Its own failure may be the member's and not the producer's.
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
            control.board.tick()
            member.source.wait(timeout: 20)
        }
    }
}
