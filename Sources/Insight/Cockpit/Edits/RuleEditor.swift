// The ports through which the cockpit reaches the configuration's compiler and the log of edits in Kafka.
import Codec
import Model
import Reporting
import Worker

package protocol RuleEditor: Sendable {
    /// The last valid contents of the configuration file.
    var file: any RuleFile { get }
    /// Nil until `rfm.versions` has been read.
    var published: PublishedState? { get }
    /// Publishes the fit and then the revision. Returns false if another writer took its number.
    func publish(_ revision: Revision, after fit: FitRecord?) throws(TransportFailure) -> Bool
}

package protocol RuleFile: Sendable {
    typealias Definitions = [(object: Edit.Object, json: String)]

    var maxMovedPercent: Int { get }
    var presets: [String] { get }
    /// The destinations that can take actions.
    var destinations: [(name: String, kind: String, isMarketing: Bool)] { get }
    /// Returns the contact attribute by which the sender tells this destination's inboxes apart.
    func contact(of destination: String) -> String?
    /// Whether the destination's tests go to a real person.
    func hasTestAddress(_ destination: String) -> Bool
    /// Returns the consent of a new playbook to this destination. Nil stands for all consents.
    func consent(for destination: String) -> String?
    func definitions(ofPreset name: String) -> Definitions?
    func base(of object: Edit.Object) -> Digest?
    /// False if this cockpit may be on another machine than the daemons, and cannot tell which file they have loaded.
    var canCheckDaemonsFile: Bool { get }
    /// Returns those of the objects that the daemon's file is known to define differently.
    func notLoadedByDaemon(_ objects: [Edit.Object]) -> [Edit.Object]
    /// Returns the edits that the daemon's file overrides. That file differs from this one until the daemon reloads.
    func editsOverriddenInDaemon(in log: EditLog) -> [Edit]
    /// The log names the file's environment variables in an edit's unchanged values. The page shows their values.
    func definition(_ text: String, of object: Edit.Object, expandsVariables: Bool) -> String
    func inForce(_ published: PublishedState) -> EditableRules.Outcome
    /// Leaves out the edits that are overridden or unusable.
    func applying(_ edits: [Edit]) -> any EditedRules
    func applying(_ draft: [Edit], after edits: [Edit]) throws(InvalidEdit) -> any EditedRules
}

package protocol EditedRules {
    var compiled: VersionCompatibility.CompiledVersion { get }
    /// Includes the paused playbooks.
    var definitions: RuleFile.Definitions { get }
    var playbookLabels: [String: String] { get }
    /// Returns why the object's edit is unusable.
    func problem(with object: Edit.Object) -> Objection?
    func destinationsSeeingHoldout(of playbook: String) -> [String]
    func deliveries(of events: [ExpectedEvent: Int]) -> [(destination: String, count: Int)]
}

extension EditedRules {
    subscript(object: Edit.Object) -> String? { definitions.first { $0.object == object }?.json }
}

package struct InvalidEdit: Error {
    let problem: Problem

    package init(field: String, reason: String, cause: RefusalCause?) {
        problem = .invalidEdit(field, reason, cause: cause)
    }
}

extension Problem {
    static func invalidEdit(_ field: String, _ reason: String, cause: RefusalCause? = nil, status: UInt32 = 422)
        -> Problem
    {
        Problem(
            status, "this change cannot be applied", reason, cause: cause, extraMembers: { $0.string("field", field) })
    }
}
