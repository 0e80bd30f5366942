// Every service reports a token for Kafka that it cannot renew, because each process has its own.
import Model
import OAuth
import Reporting
import Telemetry

extension [HealthProblem] {
    package static var ofKafkaToken: Self {
        guard let keeper = TokenKeeper.running, let failure = keeper.failure else { return [] }
        let effect =
            switch keeper.token {
            case nil: "there is no valid token for Kafka"
            case let token?:
                "the token for Kafka cannot be renewed"
                    + (token.expiresAt.map { ", and expires at \(CivilTime.text($0))" } ?? "")
            }
        return [HealthProblem(.tokenNotRenewed, effect, remedy: "check \(failure)")]
    }
}

extension Logger {
    func reportTokenFailures() {
        TokenKeeper.reportFailures { [self] in
            log(.warning, .tokenNotRenewed, "there is no new token for Kafka", [("reason", $0)], id: "token")
        }
    }
}
