// Tests the store of the web dashboard's users: signing in, persistence and lockouts.
import Foundation
import Model
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct UserStoreTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func users() throws -> UserStore { try UserStore(folder.url("people").path) }

    #if SLOW_TESTS
    @Test func theCorrectPasswordSignsIn() throws {
        let users = try users()
        #expect(users.isEmpty)
        try users.set("小梅", password: "geheim geheim", role: .editor)
        try users.set("bo", password: "nur schauen", role: .viewer)
        #expect(users.signIn("小梅", password: "geheim geheim") == .success(Principal(name: "小梅", role: .editor)))
        #expect(users.signIn("小梅", password: "geheim") == .invalidCredentials)
        #expect(users.signIn("nobody", password: "geheim geheim") == .invalidCredentials)
        // The users survive a restart, and the file contains no password.
        let next = try self.users()
        #expect(next.listing == "bo\tlook\n小梅\twork\n")
        #expect(next.signIn("bo", password: "nur schauen") == .success(Principal(name: "bo", role: .viewer)))
        let text = try String(contentsOf: folder.url("people"), encoding: .utf8)
        #expect(text.contains("$argon2id$") && !text.contains("geheim") && !text.contains("schauen"))
        let permissions = try FileManager.default.attributesOfItem(atPath: folder.url("people").path)[.posixPermissions]
        #expect(permissions as? Int == 0o600)
        try next.remove("bo")
        #expect(try self.users().confirmedNames == ["小梅"])
    }

    @Test func aRestoredUserSignsInOnlyOnceConfirmed() throws {
        let saved = try UserStore(folder.url("saved").path)
        for name in ["mei", "li"] { try saved.set(name, password: "12345678", role: .manager) }
        try users().restore(from: folder.url("saved").path, isCurrent: false)
        let users = try users()
        #expect(users.listing == "li\tmanage\tunconfirmed\nmei\tmanage\tunconfirmed\n")
        #expect(users.signIn("mei", password: "12345678") == .invalidCredentials)
        try users.confirm("mei")
        #expect(users.signIn("mei", password: "12345678") == .success(Principal(name: "mei", role: .manager)))
        // A new password does not vouch for the former role.
        #expect(throws: TextFailure.self) { try users.set("li", password: "87654321", role: nil) }
        #expect(users.listing == "li\tmanage\tunconfirmed\nmei\tmanage\n")
        try users.set("li", password: "87654321", role: .editor)
        #expect(users.signIn("li", password: "87654321") == .success(Principal(name: "li", role: .editor)))
        #expect(throws: TextFailure.self) { try users.confirm("nobody") }
    }

    @Test func aNameIsLockedOutAfterFiveFailures() throws {
        let users = try users()
        try users.set("mei", password: "12345678", role: .editor)
        for name in ["mei", "nobody"] {
            for _ in 0..<5 { #expect(users.signIn(name, password: "falsch") == .invalidCredentials) }
            guard case .lockedOut(let seconds) = users.signIn(name, password: "12345678") else {
                Issue.record("\(name) was not locked out")
                continue
            }
            #expect((55...60).contains(seconds))
        }
        // Setting a new password ends the lockout.
        try users.set("mei", password: "87654321", role: .editor)
        #expect(users.signIn("mei", password: "87654321") == .success(Principal(name: "mei", role: .editor)))
    }
    #endif

    @Test(arguments: [("", "12345678"), ("a\tb", "12345678"), (" a", "12345678"), ("a", "1234567")])
    func invalidNamesAndPasswordsAreRejected(name: String, password: String) throws {
        #expect(throws: TextFailure.self) { try users().set(name, password: password, role: .editor) }
        #expect(try users().isEmpty)
    }
}
