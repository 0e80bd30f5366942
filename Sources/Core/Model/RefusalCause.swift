// Says in a form for programs why rfmd refuses a rule, an edit or a campaign. The cockpit's page words each cause in the
// user's language, so the English message beside it is free to change.

/// Only the refusals that a manager can provoke and put right have a cause.
package enum RefusalCause: Equatable, Sendable {
    /// Something has changed since the page was loaded.
    case stale
    /// An undo would discard a later change.
    case changedLater
    /// An undo has no effect, because the configuration file overrides the edit.
    case overriddenByFile
    /// The file defines this object differently from the file that the daemon has loaded.
    case notLoaded(String)
    case nothingChanges
    case numberTooLong
    case notWholeNumber
    /// A window must be a whole number of days, up to this many.
    case invalidWindow(maxDays: Int)
    case tooMany
    case invalidSize
    /// Nothing says which consent this destination needs.
    case unknownConsent(destination: String)
    case unknownDestination(String)
    /// The body of this destination needs `with.code`, which a variant of the campaign lacks.
    case missingCode(destination: String)
    /// No ladder, rung, warning, tag, feature, attribute, dimension or action has this name.
    case unknownName(String)
    case noRecipients
    case needsFit
    /// The change has been sent, and may still take effect.
    case unconfirmed
}

/// A reason to refuse something.
package struct Objection: Error, Equatable, Sendable {
    package var text: String
    package var cause: RefusalCause?

    package init(_ text: String, cause: RefusalCause? = nil) { (self.text, self.cause) = (text, cause) }
}
