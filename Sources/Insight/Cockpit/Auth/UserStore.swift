// Stores the users who may sign in, and their roles. Passwords are stored only as hashes, which libsodium computes and
// verifies.
import CSodium
import Model
import Synchronization
import Threads

package final class UserStore: CredentialStore, Sendable {
    private struct User {
        var hash: String
        var role: Role
        var isConfirmed = true
    }

    private struct State {
        var users: [String: User] = [:]
        /// The number of consecutive failed attempts for each name, and the time in milliseconds at which the lockout
        /// ends.
        var failedAttempts: [String: (count: Int, lockedUntil: Int64)] = [:]

        var hasOwner: Bool { users.values.contains { $0.role == .owner && $0.isConfirmed } }

        /// Returns the user with exactly this name, or else the only one whose name differs in case alone.
        func user(typedAs name: String) -> String? {
            if users[name] != nil { return name }
            let similar = users.keys.filter { $0.differsAtMostInCase(from: name) }
            return similar.count == 1 ? similar[0] : nil
        }

        func confirmedUser(_ name: String) -> User? { users[name].flatMap { $0.isConfirmed ? $0 : nil } }
    }

    package enum SignInResult: Equatable {
        case success(Principal)
        case invalidCredentials
        case lockedOut(seconds: Int64)
    }

    private let path: String
    private let state = Mutex(State())
    /// Serialises hashing, because each hash briefly needs 64 MiB.
    private let hashing = Mutex(())
    private static let maxFailedAttempts = 5
    /// The duration of a lockout, in milliseconds.
    private static let lockoutDuration: Int64 = 60_000
    private static let maxTrackedNames = 10_000
    package static let (minPasswordLength, maxNameBytes) = (8, 64)

    /// Loads the users from the file at `path`, which may not exist yet. The file is readable only by its owner. It has
    /// one line per user, with the name, the role's verb and the hash.
    package init(_ path: String) throws(TextFailure) {
        guard sodium_init() >= 0 else { throw TextFailure(text: "cannot initialise libsodium") }
        self.path = path
        for line in try CredentialFile.read(path) {
            let parts = line.fields
            guard parts.count == 3 else {
                throw TextFailure(text: "\(path) is damaged: move it aside and recreate the users")
            }
            let user = User(hash: parts[2], role: Role(ofUser: parts[1]) ?? .viewer, isConfirmed: line.isConfirmed)
            state.withLock { $0.users[parts[0]] = user }
        }
    }

    package var isEmpty: Bool { state.withLock { $0.users.isEmpty } }

    /// One line for each user, with their name and role.
    package var listing: String {
        let users = state.withLock { $0.users }
        return CredentialFile.text(of: users.map { .init(fields: [$0, $1.role.verb], isConfirmed: $1.isConfirmed) })
    }

    package var confirmedNames: Set<String> { Set(state.withLock { $0.users }.filter(\.value.isConfirmed).keys) }
    package var unconfirmedNames: Set<String> { Set(state.withLock { $0.users }.filter { !$1.isConfirmed }.keys) }

    /// The users, sorted by name.
    var users: [(name: String, role: Role, isConfirmed: Bool)] {
        state.withLock { $0.users }.sorted { $0.key < $1.key }.map { ($0, $1.role, $1.isConfirmed) }
    }

    func role(of name: String) -> Role? { state.withLock { $0.users[name]?.role } }

    // MARK: Managing users

    static func check(name: String) throws(TextFailure) {
        guard !name.isEmpty, name.utf8.count <= maxNameBytes, !name.utf8.contains(where: { $0 < 0x20 }),
            name.first != " ", name.last != " "
        else {
            throw TextFailure(
                text:
                    "a user name must be 1 to \(maxNameBytes) bytes long, must not contain control characters, and must not start or end with a space"
            )
        }
    }

    static func check(password: String) throws(TextFailure) {
        guard password.count >= minPasswordLength else {
            throw TextFailure(text: "a password must have at least \(minPasswordLength) characters")
        }
    }

    /// Creates a user, or replaces the password and role of an existing user. Without a role, an existing user
    /// keeps theirs, and a new user becomes an editor.
    package func set(_ name: String, password: String, role: Role?) throws(TextFailure) {
        try UserStore.check(name: name)
        try UserStore.check(password: password)
        // A restored manager may have been demoted after the backup, and a new password does not vouch for the role.
        if role == nil, let user = state.withLock({ $0.users[name] }), !user.isConfirmed, user.role >= .manager {
            let former = user.role == .owner ? "an owner" : "a manager"
            throw TextFailure(
                text: "'\(name)' was \(former) in the backup, and is unconfirmed: choose their role with --role")
        }
        let hash = try hash(password)
        try update { state in
            let formerRole = state.users[name]?.role
            state.users[name] = User(hash: hash, role: role ?? formerRole ?? .editor)
            state.failedAttempts[name] = nil
        }
    }

    package func remove(_ name: String, keepsOwner: Bool = false) throws(TextFailure) {
        try requireUser(name)
        try update(keepsOwner: keepsOwner) { $0.users[name] = nil }
    }

    /// Unlike `set`, this cannot bring back a user or a role that is taken away while the hash is being computed.
    func setPassword(of name: String, to password: String) throws(TextFailure) {
        let hash = try hash(password)
        try update { state in
            state.users[name]?.hash = hash
            state.users[name]?.isConfirmed = true
            state.failedAttempts[name] = nil
        }
    }

    func setRole(of name: String, to role: Role) throws(TextFailure) {
        try requireUser(name)
        try update(keepsOwner: true) { $0.users[name]?.role = role }
    }

    package func confirm(_ name: String) throws(TextFailure) {
        try requireUser(name)
        try update { $0.users[name]?.isConfirmed = true }
    }

    /// A removed user leaves no trace, so a current store gains nobody.
    package func restore(from path: String, isCurrent: Bool) throws(TextFailure) {
        if isCurrent { return }
        let saved = try UserStore(path).state.withLock { $0.users }
        try update { state in
            for (name, user) in saved where state.users[name] == nil {
                state.users[name] = User(hash: user.hash, role: user.role, isConfirmed: false)
            }
        }
    }

    private func requireUser(_ name: String) throws(TextFailure) {
        guard state.withLock({ $0.users[name] != nil }) else {
            throw TextFailure(text: "there is no user called '\(name)'")
        }
    }

    /// Applies a change. The change takes effect only after it has been written to disk. `keepsOwner` refuses it if it
    /// takes away the last owner, as when two owners demote each other at once.
    private func update(keepsOwner: Bool = false, _ body: (inout State) -> Void) throws(TextFailure) {
        try state.withLock { state throws(TextFailure) in
            var next = state
            body(&next)
            if keepsOwner && state.hasOwner && !next.hasOwner {
                throw TextFailure(text: "the last owner must stay: make somebody else an owner first")
            }
            let lines = next.users.map { name, user in
                CredentialFile.Line(fields: [name, user.role.verb, user.hash], isConfirmed: user.isConfirmed)
            }
            try CredentialFile.write(lines, to: path)
            state = next
        }
    }

    // MARK: Signing in

    /// Checks a password. After five wrong passwords the name is locked out for a minute, whether or not the user
    /// exists.
    package func signIn(_ typed: String, password: String) -> SignInResult {
        // The spellings of an unknown name share their lockout too.
        let found = state.withLock { $0.user(typedAs: typed) }
        let name = found ?? typed.lowercased()
        let now = TrustedClock.monotonic()
        // Count the attempt before checking the password, so that concurrent attempts cannot exceed the limit.
        let (user, remainingLockout) = state.withLock { state -> (User?, Int64) in
            let attempts = state.failedAttempts[name] ?? (0, 0)
            if attempts.lockedUntil > now { return (nil, attempts.lockedUntil - now) }
            if state.failedAttempts.count >= UserStore.maxTrackedNames {
                state.failedAttempts = state.failedAttempts.filter { $0.value.lockedUntil > now }
            }
            let isLast = attempts.count + 1 >= UserStore.maxFailedAttempts
            state.failedAttempts[name] = (isLast ? 0 : attempts.count + 1, isLast ? now + UserStore.lockoutDuration : 0)
            return (found.flatMap(state.confirmedUser), 0)
        }
        if remainingLockout > 0 { return .lockedOut(seconds: (remainingLockout + 999) / 1_000) }
        // Verify a hash for unknown names too. Otherwise the response time would reveal which users exist.
        let isValidPassword = isValidPassword(password, user?.hash ?? UserStore.dummyHash)
        guard let user, isValidPassword else { return .invalidCredentials }
        state.withLock { $0.failedAttempts[name] = nil }
        return .success(Principal(name: name, role: user.role))
    }

    /// A hash that no password matches. It stands in for the hash of an unknown user.
    private static let dummyHash =
        "$argon2id$v=19$m=65536,t=2,p=1$c29tZSBzYWx0IGhlcmUxMg$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

    private func hash(_ password: String) throws(TextFailure) -> String {
        var text = [CChar](repeating: 0, count: Int(crypto_pwhash_strbytes()))
        let code = hashing.withLock { _ in
            crypto_pwhash_str(
                &text, password, UInt64(password.utf8.count), UInt64(crypto_pwhash_opslimit_interactive()),
                crypto_pwhash_memlimit_interactive())
        }
        guard code == 0 else { throw TextFailure(text: "not enough memory to hash the password (64 MiB)") }
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private func isValidPassword(_ password: String, _ hash: String) -> Bool {
        hashing.withLock { _ in crypto_pwhash_str_verify(hash, password, UInt64(password.utf8.count)) == 0 }
    }
}

extension String {
    func differsAtMostInCase(from other: String) -> Bool { lowercased() == other.lowercased() }
}
