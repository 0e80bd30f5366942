// Tests that an unchanged copy of a built-in format behaves like the original.
import Foundation
import Intake
import Model
import Settings
import TestSupport
import Testing

@testable import Config
@testable import Setup

@Suite struct FormatCopyTests {
    private typealias S = SeveralSources
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func copy(_ name: String, edit: (String) -> String = { $0 }) throws -> String {
        let file = try #require(BuiltInFormats.file(name))
        return try folder.write(edit(String(decoding: file, as: UTF8.self)), to: "my-\(name).yaml")
    }

    private func besideShop(_ format: String, settings: String = "identity: {}") -> S {
        S(settings: settings, inputs: ["{ topic: shop, format: woocommerce }", "{ topic: stripe, format: \(format) }"])
    }

    @Test func anOrderAndItsChargeAreOneSale() throws {
        let results = try besideShop(copy("stripe")).replay(S.permutations([S.order(), S.charge()]))
        #expect(results.map(\.customers) == [["7 1 4295"], ["7 1 4295"]])
    }

    @Test func aCopyWithoutSourceKeepsItsRoleAndItsShop() throws {
        let path = try copy("stripe") { $0.replacing(/\nsource: .*/, with: "") }
        let source = try besideShop(path).configuration.sources.first { $0.topic == "stripe" }
        #expect(source?.sales?.role == .shop && source?.shop == path)
    }

    @Test(arguments: ["{ name: stripe }", "{ role: payment }", "{ role: payments, payer_id: true }"])
    func aMistakeInSourceIsRejected(source: String) throws {
        let path = try copy("stripe") { $0.replacing(/\nsource: .*/, with: "\nsource: \(source)") }
        #expect(throws: SettingsProblems.self) { try besideShop(path).configuration }
    }

    #if SLOW_TESTS
    /// Describes every stored property, so that the comparison also covers those that are added later.
    private func describe(_ value: Any) -> String {
        if let zone = value as? ZoneTable { return zone.name }
        if type(of: value) == [UInt8].self, let bytes = value as? [UInt8] { return Data(bytes).base64EncodedString() }
        let mirror = Mirror(reflecting: value)
        if mirror.children.isEmpty { return "\(value)" }
        let parts = mirror.children.map { "\($0.label ?? ""): \(describe($0.value))" }
        let isUnordered = mirror.displayStyle == .dictionary || mirror.displayStyle == .set
        return "(\((isUnordered ? parts.sorted() : parts).joined(separator: ", ")))"
    }

    @Test(arguments: BuiltInFormats.names, ["", "identity: {}\nattributes: { region: text }\ndimensions: [person]"])
    func aCopyCompilesLikeTheOriginal(name: String, settings: String) throws {
        func behaviour(_ format: String) throws -> [String] {
            // A copy of an alias has the name of the format that the alias stands for.
            let shop = name == "rudderstack" ? ", shop: web" : ""
            let configuration = try besideShop("\(format), zone: Europe/Berlin\(shop)", settings: settings)
                .configuration
            let input = configuration.settings.inputs[1]
            let source = try #require(configuration.sources.first { $0.topic == "stripe" })
            let flags = [input.isTracker, input.isGeneral, input.supplies(consent: "marketing")]
            return Mirror(reflecting: source).children.map { describe($0) } + [describe(flags)]
                + configuration.advice.map(\.text)
        }
        let differences = try behaviour(copy(name)).difference(from: behaviour(name))
        #expect(differences.isEmpty)
    }

    /// The intake stores orders under the shop's name, so it must stay the name by which the format is selected.
    @Test(arguments: BuiltInFormats.names) func theDefaultShopIsTheFormatsName(name: String) throws {
        #expect(try S(inputs: ["{ topic: t, format: \(name) }"]).configuration.sources.first?.shop == name)
    }

    @Test(arguments: BuiltInFormats.names) func onlyShopPlatformsRefuseOverlap(name: String) throws {
        let sources = S(inputs: ["{ topic: t, format: \(try copy(name)), overlap: likely }"])
        let isRefused = (try? sources.configuration) == nil
        #expect(isRefused == ["magento", "shopify", "woocommerce"].contains(name))
    }
    #endif
}
