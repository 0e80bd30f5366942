// A request to add a source or a destination to a configuration file, and what it needs from its caller.
import Config
import Delivery
import Model
import Processes
import Pull
import Settings
import TextIO

package struct Addition {
    /// The raw value is the option that names a file with the secret.
    package enum SecretKind: String, CaseIterable {
        case key = "secret-file"
        case consumerKey = "key-file"
        case url = "url-file"
        case siteID = "site-id-file"
        case header = "header-file"
    }

    package struct Refusal: Error {
        package let text: String
        package var code = ExitCode.usage
        /// Set if the source has failed its trial.
        package var cause: PullFailure?
    }

    package struct Outcome {
        package let before: Configuration
        package let configuration: Configuration
        package let name: String
        package let hasChangedFile: Bool
        package let hasEnteredLostSecret: Bool
        package let isPull: Bool
        /// The topic of the pull, if it is new.
        package let newPull: String?
        package let notes: [String]
        /// What the user must do at the vendor.
        package let instructions: String
        /// Gives the files of the secrets their former contents.
        package let revertSecrets: () throws(TextFailure) -> Void
    }

    package static let missingTestAddress = "a test sends a real message: add --to with your own address or number"

    let configPath: String
    let kind: String
    /// Nil for a source.
    package let destination: KindName?
    package var name: String?
    package var topic: String?
    package var query: String?
    /// Whether a database's ids are its own, and not those under which rfmd already knows orders or customers.
    package var hasOwnIDs: Bool?
    /// The value for the input's `anonymised_orders`.
    package var anonymised: String?
    /// What a shop's own statuses mean. Each has the form NAME=MEANING.
    package var statuses: [String] = []
    package var routeKind: String?
    package var url: String?
    /// The names of a webhook's headers, whose values are secrets.
    package var headers: [String] = []
    package var testAddress: String?
    /// Each has the form KEY=VALUE.
    package var assignments: [String] = []
    package var givenSecrets: [SecretKind] = []
    package var showsSecrets = false

    package init(kind: String, isSource: Bool, configPath: String) {
        (self.kind, self.configPath) = (kind, configPath)
        destination = isSource ? nil : KindName(rawValue: kind)
    }

    package static let statusMeanings = ["counts", "gone", "pending"]
    package static let sqlKinds = ["postgres", "mysql"]
    /// The two parts of a WooCommerce key, in the order in which they are read.
    package static let consumerSecrets: [(key: String, kind: SecretKind, title: String)] = [
        ("key", .consumerKey, "the consumer key (ck_…)"), ("secret", .key, "the consumer secret (cs_…)"),
    ]

    var isSQL: Bool { destination == nil && Self.sqlKinds.contains(kind) }
    var isWooCommerce: Bool { kind == "woocommerce" }
    var asksForPull: Bool { isSQL || isWooCommerce && url != nil }

    package static func shopAddress(_ url: String) throws(Refusal) -> String {
        if let address = WooCommerceAPI.address(url) { return address }
        throw Refusal(text: WooCommerceAPI.expectation)
    }

    package func perform(for caller: any AdditionCaller, _ reporter: Reporter) throws -> Outcome {
        let change = try ConfigurationChange(self, caller, reporter)
        let source = SourceAddition(change)
        let (configuration, name, instructions) =
            try destination.map { try DestinationAddition($0, change).prepare() } ?? source.prepare()
        try change.commit()
        return Outcome(
            before: change.before, configuration: configuration, name: name, hasChangedFile: change.changesText,
            hasEnteredLostSecret: !change.lostSecrets.isEmpty, isPull: source.pull != nil,
            newPull: source.pull.flatMap { $0.isNew ? $0.topic : nil }, notes: change.notes,
            instructions: instructions, revertSecrets: change.secretFiles.revert)
    }
}

extension Addition.Refusal {
    package init(_ failure: PullFailure) {
        let reason = ShellText.escaped("\(failure.text): \(failure.remedy)")
        self.init(text: "nothing was changed, because \(reason)", code: ExitCode.failure, cause: failure)
    }
}

/// The steps of an addition that involve the user or the services.
package protocol AdditionCaller {
    /// Whether a person can answer questions.
    var isInteractive: Bool { get }
    /// Asks for the value of `anonymised_orders`. Returns nil if nobody can answer.
    func chooseAnonymised() -> String?
    /// Asks for one of `Addition.statusMeanings`. Returns nil if nobody can answer.
    func chooseMeaning(ofStatus status: String, suggestion: String?) -> String?
    /// Returns the suggestion if nobody can answer.
    func confirms(_ question: String, suggestion: Bool) -> Bool
    func installation(_ settings: Settings?) -> Installation
    /// Whether a daemon runs with this configuration, or has done so.
    func isInstalled(_ configuration: Configuration) -> Bool
    /// Returns the reason why the daemon would refuse to start.
    func startProblem(of configuration: Configuration) -> String?
    /// Reads the secret if it is given, and otherwise asks for it.
    func readSecret(_ kind: Addition.SecretKind, title: String) throws -> String
    func checkTestAddress(for kind: KindName) throws
    func passesTest(_ name: String, of kind: KindName, in configuration: Configuration) -> Bool
    /// Says how to fill a topic that has no route.
    func instructions(forTopic topic: String) -> String
}
