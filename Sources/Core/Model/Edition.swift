// Numbers the corrections that change what rfmd decides for an unchanged configuration. Each rules version stores its
// edition, so a batch in the journal is replayed with the behaviour that wrote it.
// docs/development/formats/version.md lists what each edition corrects.

package enum Edition: UInt8, Comparable, Sendable {
    /// Releases up to 0.3.0.
    case first = 1
    /// Release 0.4.0.
    case second
    /// Release 0.5.0.
    case third
    /// Release 0.6.0.
    case fourth
    /// Release 0.7.0.
    case fifth
    /// Release 0.8.0.
    case sixth

    package static let current = Edition.sixth

    package static func < (left: Edition, right: Edition) -> Bool { left.rawValue < right.rawValue }
}
