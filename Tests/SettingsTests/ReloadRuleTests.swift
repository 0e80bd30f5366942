// Checks that the table of reload rules knows every key of the configuration.
import Foundation
import TestSupport
import Testing

@testable import Config

@Suite struct ReloadRuleTests {
    @Test func everyKeyOfTheSchemaHasARule() throws {
        let schema = try JSONSerialization.jsonObject(with: Data(Repository.text("Config/rfmd.schema.json").utf8))
        func properties(of node: Any) -> [String: Any] {
            (node as? [String: Any])?["properties"] as? [String: Any] ?? [:]
        }
        let ruled = Set(ReloadRule.table.map { String($0.key.prefix { $0 != " " }) })
        let expected = properties(of: schema).flatMap { section, node in
            let keys = properties(of: node).keys.map { "\(section).\($0)" }
            return keys.isEmpty || ruled.contains(section) ? [section] : keys
        }
        #expect(ruled.symmetricDifference(expected) == [])
    }
}
