// The four services, which run as separate processes or together under `rfmd serve`. Their names are a public interface.

package enum ServiceName: String, CaseIterable, Sendable {
    case daemon, cockpit, sender, receiver
}
