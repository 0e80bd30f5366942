// The identity and permissions of the user who sent a request.

package struct Principal: Sendable, Equatable {
    /// The user's name. It is nil for a user who opened a sign-in link or connected to the Unix socket.
    package var name: String?
    /// Whether the user may mark follow-ups as done and export lists.
    package var canEdit: Bool

    package init(name: String?, canEdit: Bool) { (self.name, self.canEdit) = (name, canEdit) }

    package static let local = Principal(name: nil, canEdit: true)
}
