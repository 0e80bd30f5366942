// Who asks, and what he may do.

package struct Principal: Sendable, Equatable {
    /// nil: he came by a link, or from the machine itself.
    package var name: String?
    /// Tick customers off, and take lists away.
    package var mayWork: Bool

    package init(name: String?, mayWork: Bool) { (self.name, self.mayWork) = (name, mayWork) }

    package static let local = Principal(name: nil, mayWork: true)
}
