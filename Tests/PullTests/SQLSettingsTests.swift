// Tests the keys of a SQL pull, and the URLs of MySQL.
import Config
import Model
import Pull
import Settings
import Testing
import Threads

@testable import SQLClient

@Suite struct SQLSettingsTests {
    private func load(_ keys: String, input: String = "") throws -> Configuration {
        let text = """
            kafka: { bootstrap: "broker.invalid:9092" }
            inputs: [{ topic: till, format: sql\(input) }]
            pull: [{ topic: till, kind: postgres, \(keys) }]
            """
        return try Configuration.load(text: text, file: "rfmd.yaml", origin: .operatorFile)
    }

    @Test func theQueryKeepsItsDollarSigns() throws {
        let source = try load("url: { file: url }, query: SELECT $$a$$ WHERE t > $1").settings.pulls[0].source
        let query: String? = if case .sql(let settings) = source { settings.query } else { nil }
        #expect(query == "SELECT $$a$$ WHERE t > $1")
    }

    @Test(arguments: [
        ("query: q", "url"), ("url: u", "query"), ("url: u, query: ' '", "query"),
        ("url: u, query: q, zone: Europe/Nowhere", "zone"), ("url: u, query: q, timeout: 7h", "timeout"),
    ])
    func aMistakeNamesItsKey(keys: String, key: String) {
        let failure = #expect(throws: SettingsProblems.self) { try load(keys) }
        #expect(failure?.problems.map(\.key) == ["pull[0].\(key)"])
    }

    @Test(arguments: [("", "Asia/Tokyo"), (", zone: UTC", "UTC")])
    func theZoneOfTheInputIsTheDefault(keys: String, zone: String) throws {
        let configuration = try load(
            "url: 'postgresql://db.invalid/till', query: q\(keys)", input: ", zone: Asia/Tokyo")
        let source = try configuration.pulls[0].makeSource(Cancellation()) as? SQLSource
        #expect(source?.zone.name == zone)
    }

    @Test func aMySQLAddressIsDecoded() throws {
        let full = try #require(MySQLAddress("mariadb://a%20b:p%40s:+%2F@[2001:db8::1]:3307/till?sslrootcert=/ca.pem"))
        #expect([full.user, full.password, full.host, full.database] == ["a b", "p@s:+/", "2001:db8::1", "till"])
        #expect(full.port == 3_307 && full.tlsMode == .verifyFull && full.rootCertificate == "/ca.pem")
        let plain = try #require(MySQLAddress("mysql://a@db.invalid/till"))
        #expect(plain.port == 3_306 && plain.tlsMode == .prefer && plain.password.isEmpty)
        #expect(MySQLAddress("mysql://a@/till?socket=/till/socket&sslmode=disable")?.socket == "/till/socket")
    }

    @Test(arguments: ["h/d", "a@h", "a@/d", "a:p@s@h/d", "a@h:65536/d", "a@h/d?sslmode=require", "a@h/d?ssl=true"])
    func aDoubtfulMySQLAddressIsRefused(rest: String) { #expect(MySQLAddress("mysql://" + rest) == nil) }

    @Test func aMessageLosesPasswordsAndControlCharacters() {
        #expect(SQLFailure.redacted("bad\nsesame\u{301}", passwords: ["", "sesame"]) == "bad ***\u{301}")
    }
}
