// The identity and permissions of the user who sent a request.

/// The roles in ascending order. Each role includes the permissions of those before it.
package enum Role: Comparable, Sendable {
    /// A client without a session.
    case anyone
    /// A read-only user.
    case viewer
    /// A user who may also see contact details, export lists, mark customers as followed up and change campaigns.
    case editor
    /// A user who may also apply edits to the rules and playbooks, and upload orders.
    case manager
    /// A user who may also erase customers, manage users and change the settings. Only a user with a password can be one.
    case owner
    /// A client of the Unix socket, or a direct call from within the process. No session has this role.
    case administrator

    /// Parses the name or the verb of a role that a user can have.
    package init?(ofUser word: String?) {
        let role = [Role.viewer, .editor, .manager, .owner].first { "\($0)" == word || $0.verb == word }
        guard let role else { return nil }
        self = role
    }

    /// The same for a token or a sign-in link.
    package init?(granted word: String?) {
        guard let role = Role(ofUser: word), role < .owner else { return nil }
        self = role
    }

    /// The role's spelling in the file of users.
    package var verb: String {
        switch self {
        case .anyone, .viewer: "look"
        case .editor: "work"
        case .manager, .administrator: "manage"
        case .owner: "own"
        }
    }
}

package struct Principal: Sendable, Equatable {
    /// The user's name, or `token:NAME`. It is nil for a user who opened a sign-in link or connected to the Unix socket.
    package var name: String?
    package var role: Role

    package init(name: String?, role: Role) { (self.name, self.role) = (name, role) }

    package var canEdit: Bool { role >= .editor }
    package var canManage: Bool { role >= .manager }
    var isLocalProcess: Bool { role == .administrator }

    static let localProcess = Principal(name: nil, role: .administrator)
}
