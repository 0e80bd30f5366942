// The sender, the receiver and the heartbeat each report the secrets that they wait for.
import Config
import Reporting

extension MissingSecret {
    package var problem: HealthProblem { HealthProblem(.secretMissing, text, remedy: remedy) }
}
