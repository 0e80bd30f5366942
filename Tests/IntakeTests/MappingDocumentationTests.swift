// Checks that the example in docs/mapping.md is correct, and that every format and mapping key is documented.
import Foundation
import Intake
import Settings
import TestSupport
import Testing

@Suite struct MappingDocumentationTests {
    private func blocks(_ language: String) throws -> [String] {
        try Repository.text("docs/mapping.md").components(separatedBy: "```\(language)\n").dropFirst().map {
            $0.components(separatedBy: "\n```")[0]
        }
    }

    @Test func exampleProducesTheDocumentedEvent() throws {
        let input = try #require(blocks("yaml").last { $0.hasPrefix("topic: ") })
        let json = try blocks("json")
        try #require(json.count == 2)
        let lines = input.split(separator: "\n").dropFirst().joined(separator: "\n")
        let mapper = RecordMapper(try TestMapping.read(lines), owners: TestOwners())
        #expect(mapper.texts(json[0]).events == [json[1]])
    }

    @Test func everyFormatHasADescription() {
        #expect(BuiltInFormats.names.count >= 11)
        for name in BuiltInFormats.names {
            #expect(BuiltInFormats.summary(name).count > 20 && BuiltInFormats.file(name)?.first == 0x23, "\(name)")
        }
    }

    /// Every key that a mapping may contain must appear on the page.
    @Test func everyMappingKeyIsDocumented() throws {
        let text = try Repository.text("docs/mapping.md")
        let reader = try Repository.text("Sources/App/Settings/Loader/MappingReader.swift")
        let keys = Set(
            reader.matches(
                of:
                    /(?:section|kind|inner)\.(?:node|text|nonEmpty|checked|integer|choice|section|items|required)\("(\w+)"/
            ).map {
                String($0.1)
            })
        #expect(keys.count > 15)
        for key in keys {
            #expect(text.contains(try Regex("[`{ ]\(key)[`:]")), "docs/mapping.md does not mention '\(key)'")
        }
    }
}
