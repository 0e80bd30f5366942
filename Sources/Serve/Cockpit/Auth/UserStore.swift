// Stores the users who may sign in, and their roles. Only password hashes are stored, which libsodium computes and
// verifies.
import CSodium
import Glibc
import Synchronization
import Worker

package final class UserStore: Sendable {
    package struct Failure: Error {
        package var text: String
    }

    private struct Person {
        var hash: String
        var mayWork: Bool
    }

    private struct State {
        var people: [String: Person] = [:]
        /// For each name, the number of consecutive failed attempts and the time in milliseconds at which its lockout
        /// ends.
        var mistakes: [String: (count: Int, until: Int64)] = [:]
    }

    package enum Answer: Equatable {
        case welcome(Principal)
        case wrong
        case wait(seconds: Int64)
    }

    private let path: String
    private let state = Mutex(State())
    /// Serialises hashing, because each hash briefly needs 64 MiB.
    private let hashing = Mutex(())
    private static let mostMistakes = 5
    /// The duration of a lockout, in milliseconds.
    private static let pause: Int64 = 60_000
    private static let mostNames = 10_000
    package static let (leastPassword, mostNameBytes) = (8, 64)

    /// Loads the users from the file at `path`, which need not exist. The file has one line per user, and only its
    /// owner can read it.
    package init(_ path: String) throws(Failure) {
        guard sodium_init() >= 0 else { throw Failure(text: "cannot initialise libsodium") }
        self.path = path
        guard let file = fopen(path, "re") else {
            if errno == ENOENT { return }
            throw Failure(text: "\(path): \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var line: UnsafeMutablePointer<CChar>?
        var room = 0
        defer { free(line) }
        while getline(&line, &room, file) > 0, let line {
            let parts = String(cString: line).split(separator: "\t").map { $0.filter { !$0.isNewline } }
            guard parts.count == 3 else {
                throw Failure(text: "\(path) is damaged: move it aside and create its users again")
            }
            state.withLock { $0.people[parts[0]] = Person(hash: parts[2], mayWork: parts[1] == "work") }
        }
    }

    package var isEmpty: Bool { state.withLock { $0.people.isEmpty } }

    /// All users, sorted by name.
    package var all: [Principal] {
        state.withLock { state in
            state.people.sorted { $0.key < $1.key }.map { Principal(name: $0.key, mayWork: $0.value.mayWork) }
        }
    }

    // MARK: Managing users

    /// Creates a user, or replaces the password and role of an existing user.
    package func set(_ name: String, password: String, mayWork: Bool) throws(Failure) {
        guard !name.isEmpty, name.utf8.count <= UserStore.mostNameBytes, !name.utf8.contains(where: { $0 < 0x20 }),
            name.first != " ", name.last != " "
        else {
            throw Failure(
                text: "a name must be 1 to \(UserStore.mostNameBytes) bytes long and must not start or end with a space"
            )
        }
        guard password.count >= UserStore.leastPassword else {
            throw Failure(text: "a password must have at least \(UserStore.leastPassword) characters")
        }
        guard let hash = hash(password) else { throw Failure(text: "not enough memory to hash the password (64 MiB)") }
        try change { state in
            state.people[name] = Person(hash: hash, mayWork: mayWork)
            state.mistakes[name] = nil
        }
    }

    package func remove(_ name: String) throws(Failure) {
        guard state.withLock({ $0.people[name] != nil }) else {
            throw Failure(text: "there is no user called '\(name)'")
        }
        try change { $0.people[name] = nil }
    }

    /// Applies a change. The change takes effect only after it has been written to disk.
    private func change(_ body: (inout State) -> Void) throws(Failure) {
        try state.withLock { state throws(Failure) in
            var next = state
            body(&next)
            let lines = next.people.sorted { $0.key < $1.key }.map { name, person in
                "\(name)\t\(person.mayWork ? "work" : "look")\t\(person.hash)\n"
            }
            try write(lines.joined())
            state = next
        }
    }

    private func write(_ text: String) throws(Failure) {
        let new = "\(path).new"
        let descriptor = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        let isWritten =
            descriptor >= 0 && Glibc.write(descriptor, text, text.utf8.count) == text.utf8.count
            && fsync(descriptor) == 0
        let reason = errno
        if descriptor >= 0 { close(descriptor) }
        guard isWritten, rename(new, path) == 0 else {
            throw Failure(text: "\(path) cannot be written: \(String(cString: strerror(isWritten ? errno : reason)))")
        }
    }

    // MARK: Signing in

    /// Checks a password. After five wrong passwords the name is locked out for a minute, whether or not the user
    /// exists.
    package func signIn(_ name: String, password: String) -> Answer {
        let now = TrustedClock.monotonic()
        // Count the attempt before checking the password, so that concurrent attempts cannot exceed the limit.
        let (person, wait) = state.withLock { state -> (Person?, Int64) in
            let known = state.mistakes[name] ?? (0, 0)
            if known.until > now { return (nil, known.until - now) }
            if state.mistakes.count >= UserStore.mostNames {
                state.mistakes = state.mistakes.filter { $0.value.until > now }
            }
            let isLast = known.count + 1 >= UserStore.mostMistakes
            state.mistakes[name] = (isLast ? 0 : known.count + 1, isLast ? now + UserStore.pause : 0)
            return (state.people[name], 0)
        }
        if wait > 0 { return .wait(seconds: (wait + 999) / 1_000) }
        // Verify a hash for unknown names too. Otherwise the response time would reveal which users exist.
        let isRight = isRight(password, person?.hash ?? UserStore.nobody)
        guard let person, isRight else { return .wrong }
        state.withLock { $0.mistakes[name] = nil }
        return .welcome(Principal(name: name, mayWork: person.mayWork))
    }

    /// A hash that no password matches. It stands in for the hash of an unknown user.
    private static let nobody =
        "$argon2id$v=19$m=65536,t=2,p=1$c29tZSBzYWx0IGhlcmUxMg$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

    private func hash(_ password: String) -> String? {
        hashing.withLock { _ in
            var text = [CChar](repeating: 0, count: Int(crypto_pwhash_strbytes()))
            let code = crypto_pwhash_str(
                &text, password, UInt64(password.utf8.count), UInt64(crypto_pwhash_opslimit_interactive()),
                crypto_pwhash_memlimit_interactive())
            return code == 0
                ? String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
        }
    }

    private func isRight(_ password: String, _ hash: String) -> Bool {
        hashing.withLock { _ in crypto_pwhash_str_verify(hash, password, UInt64(password.utf8.count)) == 0 }
    }
}
