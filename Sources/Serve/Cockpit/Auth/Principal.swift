// The identity and permissions of the user who sent a request.

package struct Principal: Sendable, Equatable {
    /// The user's name, or `token:NAME`. It is nil for a user who opened a sign-in link or connected to the Unix socket.
    package var name: String?
    /// Whether the user may see contact details, mark customers as followed up, export lists and change campaigns.
    package var canEdit: Bool
    /// Whether the request came from a process on this machine, through the Unix socket or by a direct call.
    var isLocalProcess = false

    package init(name: String?, canEdit: Bool) { (self.name, self.canEdit) = (name, canEdit) }

    /// A nameless user who may edit, as for a session that was started with a sign-in link.
    package static let local = Principal(name: nil, canEdit: true)

    static var localProcess: Principal {
        var principal = local
        principal.isLocalProcess = true
        return principal
    }
}
