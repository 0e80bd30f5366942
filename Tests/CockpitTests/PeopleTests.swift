// Tests the cockpit's user store: signing in, persistence and lockouts.
import Foundation
import TestSupport
import Testing

@testable import Cockpit

@Suite struct PeopleTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func people() throws -> UserStore { try UserStore(folder.url("people").path) }

    @Test func aPasswordLetsIn() throws {
        let people = try people()
        #expect(people.isEmpty)
        try people.set("小梅", password: "geheim geheim", mayWork: true)
        try people.set("bo", password: "nur schauen", mayWork: false)
        #expect(people.signIn("小梅", password: "geheim geheim") == .welcome(Principal(name: "小梅", mayWork: true)))
        #expect(people.signIn("小梅", password: "geheim") == .wrong)
        #expect(people.signIn("nobody", password: "geheim geheim") == .wrong)
        // The users survive a restart, and the file contains no password.
        let next = try self.people()
        #expect(next.all.map(\.name) == ["bo", "小梅"])
        #expect(next.signIn("bo", password: "nur schauen") == .welcome(Principal(name: "bo", mayWork: false)))
        let text = try String(contentsOf: folder.url("people"), encoding: .utf8)
        #expect(text.contains("$argon2id$") && !text.contains("geheim") && !text.contains("schauen"))
        let rights = try FileManager.default.attributesOfItem(atPath: folder.url("people").path)[.posixPermissions]
        #expect(rights as? Int == 0o600)
        try next.remove("bo")
        #expect(try self.people().all.count == 1)
    }

    @Test func aNameWaitsAfterFiveMistakes() throws {
        let people = try people()
        try people.set("mei", password: "12345678", mayWork: true)
        for name in ["mei", "nobody"] {
            for _ in 0..<5 { #expect(people.signIn(name, password: "falsch") == .wrong) }
            guard case .wait(let seconds) = people.signIn(name, password: "12345678") else {
                Issue.record("\(name) was not locked out")
                continue
            }
            #expect((55...60).contains(seconds))
        }
        // Setting a new password ends the lockout.
        try people.set("mei", password: "87654321", mayWork: true)
        #expect(people.signIn("mei", password: "87654321") != .wrong)
    }

    @Test(arguments: [("", "12345678"), ("a\tb", "12345678"), (" a", "12345678"), ("a", "1234567")])
    func whatCannotBeKeptIsRefused(name: String, password: String) throws {
        #expect(throws: UserStore.Failure.self) { try people().set(name, password: password, mayWork: true) }
        #expect(try people().isEmpty)
    }
}
