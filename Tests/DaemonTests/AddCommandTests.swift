// Runs `rfmd add` on the configuration of a shop that is not running. Tests/Serve/adding.py covers a running one.
import Config
import Delivery
import Foundation
import Model
import Settings
import TestSupport
import Testing
import Webhooks

@testable import Commands
@testable import Processes

@Suite struct AddCommandTests {
    private static let initial = """
        # Mine.
        data: data
        inputs:
          - topic: shop.events   # the till
        identity: {}
        receive: { listen: "127.0.0.1:19482" }

        """
    private let folder: TemporaryFolder
    private let path: String

    init() throws {
        folder = try TemporaryFolder()
        path = try folder.write(Self.initial, to: "rfmd.yaml")
    }

    /// Returns all that the command prints, on one line.
    @discardableResult private func add(_ words: String..., input: String = "", status: Int32 = 0) throws -> String {
        let result = try Command.run(try Repository.binary(), ["add", "-c", path] + words, input: Data(input.utf8))
        let text = result.outputText + result.errorText
        #expect(result.status == status, "\(words): \(text)")
        return text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    private func text(_ name: String = "rfmd.yaml") throws -> String {
        try String(contentsOf: folder.url(name), encoding: .utf8)
    }

    private func mode(_ name: String) throws -> Int? {
        try FileManager.default.attributesOfItem(atPath: folder.url(name).path)[.posixPermissions] as? Int
    }

    /// What `rfmd serve` writes if the default ports are taken.
    private var servedText: String {
        ShopSetup(currency: "EUR", zone: "UTC", stem: folder.url("rfmd").path, firstPort: 19_479).text
    }

    private var files: [String] { get throws { try FileManager.default.contentsOfDirectory(atPath: folder.url.path) } }

    #if SLOW_TESTS
    /// The kinds take turns among a file of our own, that of `rfmd serve`, and the latter as Windows would save it.
    @Test func everyKindOfSourceCanBeAddedAndRepeated() throws {
        let served = "# Mine.\n" + servedText
        let starts = [Self.initial, served, "\u{FEFF}" + served.replacing("\n", with: "\r\n")]
        for (index, kind) in (BuiltInFormats.names + ["bearer", "standard"]).enumerated() {
            let start = starts[index % starts.count]
            _ = try folder.write(start, to: "rfmd.yaml")
            let isIssued = ["shopify", "stripe"].contains(kind)
            try add("source", kind, isIssued ? "--secret-file=-" : "--name=\(kind)", input: "whsec_issued\n")
            let (first, configuration) = (try text(), try Configuration.load(path))
            #expect(configuration.settings.inputs.count == 2, "\(kind)")
            let routes = try configuration.receiveRoutes(mayWait: false).routes.map(\.path)
            #expect(routes == (ReceiveRoute.Kind(rawValue: kind) == nil ? [] : ["/\(kind)"]))
            #expect(first.matches(of: /#.*/).map(\.0) == start.matches(of: /#.*/).map(\.0), "\(kind)")
            #expect(
                start != Self.initial || first.hasPrefix("# Mine.\n") && first.contains("shop.events   # the till\n"))
            #expect(Set(first.filter(\.isNewline)) == Set(start.filter(\.isNewline)), "\(kind)")
            #expect(try add("source", kind).contains("already has") && text() == first, "\(kind)")
        }
    }

    @Test func theOrderOfTheCommandsDoesNotChangeWhatIsCollected() throws {
        let collected = try [["stripe", "woocommerce"], ["woocommerce", "stripe"]].map { kinds in
            _ = try folder.write(servedText, to: "rfmd.yaml")
            for kind in kinds { try add("source", kind, "--secret-file=-", input: "whsec_of_sixteen_bytes\n") }
            let schema = try Configuration.load(path).settings.schema
            return Set(schema.attributes.map(\.name) + schema.dimensions)
        }
        #expect(collected[0] == collected[1])
        #expect(collected[0].isSuperset(of: ["joined", "product", "channel", "coupon", "email", "marketing"]))
        #expect(try text().matches(of: /\n    - \{ path: \/\w+,/).count == 2)
    }

    @Test func mistakesInAWebhooksHeadersAndBodyChangeNothing() throws {
        let body = "--set=body={ url: 'https://shop.example', to: '{{ contacts.email }}' }"
        let outputs = [
            "expects only a name": try add("destination", "webhook", "--header=Authorization: hush", status: 64),
            "does not apply to slack": try add("destination", "slack", "--header=A", status: 64),
            "needs --header NAME": try add("destination", "webhook", "--header-file=-", status: 64),
            "one value a line": try add(
                "destination", "webhook", "--header=A", "--header=B", "--header-file=f", status: 64),
            "would put a secret": try add("destination", "webhook", "--set=headers.A=hush", status: 64),
            "leave out --to": try add("destination", "webhook", "--to=you@shop.example", status: 64),
            "add --to": try add("destination", "webhook", body, "--set=contact=email", "--header=A", status: 64),
        ]
        for (message, output) in outputs { #expect(output.contains(message) && !output.contains("hush"), "\(output)") }
        #expect(try text() == Self.initial)
    }

    @Test func aRemovedFieldStaysRemoved() throws {
        try add("source", "woocommerce")
        _ = try folder.write(try text().replacing("  phone: contact\n", with: ""), to: "rfmd.yaml")
        try add("source", "woocommerce", "--name", "fr")
        #expect(try !text().contains("phone") && text().contains("name: contact"))
    }

    @Test func aChangeThatNoRestartCanTakeIsRefusedOnceTheShopHasStarted() throws {
        try add("source", "bearer", "--set", "top.money.currency=EUR")
        try Configuration.load(path).prepareDataFolder()
        let before = try (text(), Set(files))
        for (setting, reason) in [
            ("money.currency=GBP", "cannot change from EUR to GBP"), ("data=other", "would not find the snapshots"),
            ("emit_from=earliest", "fixed at the first start"), ("partitions=3", "needs a move"),
        ] {
            #expect(try add("source", "woocommerce", "--set", "top.\(setting)", status: 78).contains(reason))
        }
        try add("destination", "webhook", "--url=http://127.0.0.1:1", "--set", "top.money.currency=GBP", status: 78)
        #expect(try (text(), Set(files)) == before)
        try add("source", "woocommerce", "--set", "top.snapshots.keep=3")
    }

    @Test func aWarningComesWithTheCommandThatEndsIt() throws {
        try add("source", "woocommerce")
        #expect(try !add("source", "rudderstack", "--set", "route.only=clicks").contains("both supply orders"))
        let command = "add source segment --topic webhooks.segment --set overlap=all"
        #expect(try add("source", "segment").contains(command))
        #expect(try !add("source", "segment", "--topic=webhooks.segment", "--set=overlap=all").contains("warning"))
    }
    #endif

    @Test func aSourceIsCalledByItsOwnName() throws {
        try add("source", "woocommerce", "--name", "de")
        #expect(try add("source", "woocommerce").contains("already has the source 'de'"))
    }

    @Test func aNewRouteNeverTakesTheSecretFileOfAnother() throws {
        try add("source", "bearer", "--name", "crm", "--topic", "contacts", "--set", "route.path=/hooks/crm")
        let output = try add("source", "bearer", "--name", "crm", "--secret-file=-", input: "new\n", status: 64)
        #expect(output.contains("another entry keeps its secret in rfmd-crm.secret"))
    }

    @Test(arguments: ["webhook", "postgres", "slack"])
    func aTestAddressIsRefusedBeforeAnythingIsAsked(kind: String) throws {
        #expect(try add("destination", kind, "--to", "me@shop.example", status: 64).contains("leave out --to"))
        #expect(try files == ["rfmd.yaml"])
    }

    #if SLOW_TESTS
    @Test func aGeneratedSecretIsOnlyInItsFile() throws {
        let output = try add("source", "woocommerce")
        let secret = try text("rfmd-woocommerce.secret").trimmingCharacters(in: .newlines)
        #expect(try secret.count == 64 && mode("rfmd-woocommerce.secret") == 0o600)
        #expect(try !output.contains(secret) && !text().contains(secret))
        #expect(output.contains("http://127.0.0.1:19482/woocommerce") && output.contains("No source reports opt-outs"))
        try add("source", "woocommerce")
        #expect(try text("rfmd-woocommerce.secret") == secret + "\n")
        #expect(try Configuration.load(path).settings.schema.attributes.contains(.init("email", .contact)))
    }
    #endif

    @Test func aTrackerGetsVisitorsAndAConsent() throws {
        let output = try add("source", "segment")
        #expect(output.contains("does not forward deletions") && !output.contains("No source reports opt-outs"))
        let settings = try Configuration.load(path).settings
        #expect(settings.visitors != nil && settings.schema.attributes.contains(.init("marketing", .consent)))
    }

    #if SLOW_TESTS
    @Test func stripeWaitsForItsSecret() throws {
        let output = try add("source", "stripe", status: 64)
        #expect(output.contains("https://YOUR-HOST/stripe") && output.contains("snapshot"))
        let refusal = try add("source", "stripe", "--secret-file", "-", input: "sk_live_hush\n", status: 78)
        #expect(refusal.contains("not an API key") && !refusal.contains("hush"))
        #expect(try text() == Self.initial && files == ["rfmd.yaml"])
        try add("source", "stripe", "--secret-file", "-", input: "whsec_one\n")
        try add("source", "stripe", "--secret-file", "-", input: "wrong\n", status: 78)
        #expect(try text("rfmd-stripe.secret") == "whsec_one\n")
        try add("source", "stripe", "--secret-file", try folder.write("whsec_$two\r\n", to: "given"))
        #expect(try text("rfmd-stripe.secret") == "whsec_$two\n")
    }

    @Test func aSecondShopKeepsItsIDsApart() throws {
        try add("source", "woocommerce")
        try add("source", "woocommerce", "--name", "fr")
        try add("source", "woocommerce", "--name", "fr", "--set", "free_orders=skip")
        let input =
            "{ topic: webhooks.fr, format: woocommerce, shop: fr, prefix: fr-, trashed_orders: remove, free_orders: skip }"
        #expect(try text().contains(input) && text("rfmd-fr.secret") != text("rfmd-woocommerce.secret"))
        #expect(
            try Configuration.load(path).receiveRoutes(mayWait: false).routes.map(\.topic) == [
                "webhooks.woocommerce", "webhooks.fr",
            ])
        #expect(try add("source", "segment", "--name", "fr", status: 64).contains("belongs to another source"))
    }

    @Test func aRouteThatIsFoundByItsTopicKeepsItsOwnSecretFile() throws {
        try add("source", "woocommerce")
        try add("source", "woocommerce", "--name", "fr")
        let (first, new) = (try text("rfmd-woocommerce.secret"), "the-new-secret-of-the-second-shop")
        _ = try folder.write(new, to: "new")
        try add("source", "woocommerce", "--topic", "webhooks.fr", "--secret-file", folder.url("new").path)
        #expect(try text("rfmd-woocommerce.secret") == first && text("rfmd-fr.secret").hasPrefix(new))
    }

    /// The secrets' paths are relative to the configuration, and the command runs in another folder.
    @Test func aPublicKeyMustNotBeTheSecretOfAnUnlimitedRoute() throws {
        try add("source", "segment")
        let output = try add(
            "source", "segment", "--name", "web", "--topic", "webhooks.segment", "--set", "route.only=clicks",
            "--secret-file", folder.url("rfmd-segment.secret").path, status: 78)
        #expect(output.contains("/segment must have another secret"))
    }
    #endif

    @Test func aLinkedFileKeepsItsLinkModeAndOwner() throws {
        let real = folder.url("real.yaml").path
        try FileManager.default.moveItem(atPath: path, toPath: real)
        try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: "real.yaml")
        let owner = geteuid() == 0 ? 65_534 : geteuid()
        #expect(chmod(real, 0o640) == 0 && chown(real, owner, .max) == 0)
        try add("source", "bearer")
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: path) == "real.yaml")
        #expect(try text("real.yaml").contains("webhooks.bearer") && mode("real.yaml") == 0o640)
        for name in ["real.yaml", "real-bearer.secret"] {
            var status = stat()
            #expect(stat(folder.url(name).path, &status) == 0 && status.st_uid == owner, "\(name)")
        }
    }

    #if SLOW_TESTS
    @Test func aMistakeChangesNothing() throws {
        #expect(try add("source", "woocomerce", status: 64).contains("did you mean 'woocommerce'"))
        #expect(try add("source", "woocommerce", "--set", "prefx=a", status: 78).contains("prefix"))
        try add("source", "woocommerce", "--set", "prefix=a, shop: b", status: 64)
        try add("source", "woocommerce", "--set", "top.receive.routes=[]", status: 64)
        try add("source", "woocommerce", "--name", "../up", status: 64)
        try add("source", "woocommerce", "--set", "route.secrets=hush", status: 64)
        try add("destination", "slack", "--url", "http://127.0.0.1:1/hush", status: 64)
        try add("destination", "postgres", "--url", "postgresql://me:hush@127.0.0.1:1/shop", status: 64)
        let url = "postgresql://me:hush@127.0.0.1:1/shop\n"
        let failure = try add("destination", "postgres", "--url-file", "-", input: url, status: 1)
        #expect(failure.contains("has failed its test") && !failure.contains("hush"))
        #expect(try text() == Self.initial && files == ["rfmd.yaml"])
    }
    #endif

    @Test func anAnonymisedOrderErasesOnlyIfSomebodySaysSo() throws {
        let output = try add("source", "woocommerce")
        #expect(output.contains("Run 'rfmd erase'") && output.contains("order.deleted, order.restored"))
        #expect(try !text().contains("anonymised_orders"))
        #expect(try add("source", "woocommerce", "--anonymised=erase").contains("erases its customer"))
        #expect(try text().contains("anonymised_orders: erase") && text().contains("erasure: { within: 30d }"))
        try add("source", "woocommerce", "--anonymised=keep")
        #expect(try text().contains("anonymised_orders: keep"))
    }

    @Test func aShopGetsAPrefixOnlyBesideAQueryWithoutOne() throws {
        for (keys, getsPrefix) in [("", true), (", prefix: till-", false)] {
            _ = try folder.write("data: data\ninputs: [{ topic: shop.till, format: sql\(keys) }]\n", to: "rfmd.yaml")
            try add("source", "magento")
            #expect(try text().contains("prefix: magento-") == getsPrefix)
        }
    }

    #if SLOW_TESTS
    /// No secret is given, so none of these commands can connect.
    @Test func aMistakeInAPullChangesNothing() throws {
        let query = "--query-file=" + (try folder.write("SELECT 1", to: "orders.sql"))
        #expect(try add("source", "postgres", status: 64).contains("--query-file is required"))
        #expect(try add("source", "mysql", query, status: 64).contains("the database's URL is missing"))
        #expect(try add("source", "mysql", query, "--ids=mine", status: 64).contains("same or own"))
        #expect(try add("source", "mysql", query, "--set=pull.topic=a", status: 64).contains("expected a key"))
        #expect(try add("source", "stripe", query, status: 64).contains("does not apply"))
        #expect(try add("source", "woocommerce", "--url=shop", status: 64).contains("expected the shop's address"))
        #expect(try add("source", "woocommerce", "--key-file=-", status: 64).contains("needs --url"))
        #expect(try Set(files) == ["rfmd.yaml", "orders.sql"])
        try Configuration.load(path).prepareDataFolder()
        #expect(try add("source", "postgres", query, status: 64).contains("add --ids same if"))
        #expect(try text() == Self.initial)
    }

    /// The stored key is a credential that this process lacks, so none of these commands can connect either.
    @Test func aShopIsFetchedOnceAndItsKeyGoesNowhereElse() throws {
        let pulled = """
            data: data
            inputs: [{ topic: shop.de, format: woocommerce }]
            pull:
              - { topic: shop.de, kind: woocommerce, url: "https://de.example", key: { credential: a }, secret: { credential: b } }

            """
        _ = try folder.write(pulled, to: "rfmd.yaml")
        let (same, other) = ("--url=https://de.example/wp-admin/", "--url=https://fr.example")
        #expect(try add("source", "woocommerce", same, "--name=fr", status: 64).contains("already fetches this shop"))
        #expect(try add("source", "woocommerce", other, status: 64).contains("add --topic shop.de"))
        #expect(try add("source", "woocommerce", other, "--topic=shop.de", status: 64).contains("with --key-file FILE"))
        #expect(try text() == pulled)
        #expect(try add("source", "woocommerce", "--set=pull.every=5m").contains("was not tried"))
        #expect(try text().contains("every: 5m") && !text().contains("routes"))
    }

    @Test func serveLeavesAnExistingFileToAdd() throws {
        for (words, advice) in [
            (["https://shop.example"], "add the shop with 'rfmd add source woocommerce --url"),
            (["https://shop.example", "orders.csv"], "either the shop's address or exports"),
            (["--key-file=-"], "needs the shop's address"),
        ] {
            let result = try Command.run(try Repository.binary(), ["serve", "-c", path] + words)
            #expect(result.status == 64 && result.errorText.contains(advice), "\(result.errorText)")
        }
        #expect(try text() == Self.initial && files == ["rfmd.yaml"])
    }
    #endif

    @Test func aSecondInitPointsToAdd() throws {
        #expect(try Command.run(try Repository.binary(), ["init", path]).errorText.contains("rfmd add source KIND"))
    }

    @Test func onlyTheCredentialsThatAUnitLacksAreReported() throws {
        try FileManager.default.createDirectory(
            at: folder.url("rfmd-receive.service.d"), withIntermediateDirectories: true)
        let dropIn =
            "[Service]\nLoadCredential=old:/a\nLoadCredential=\nLoadCredential=hook:/a\n#LoadCredential=off:/a\n"
        _ = try folder.write(dropIn, to: "rfmd-receive.service.d/routes.conf")
        let routes = ["old", "hook", "off"].map {
            "  - { path: /\($0), topic: t, kind: bearer, secrets: { credential: \($0) } }\n"
        }
        let text = "data: /data\ninputs: [{ topic: t }]\nreceive:\n  routes:\n" + routes.joined()
        let settings = try Configuration.load(text: text, file: "", origin: .operatorFile).settings
        func lines(_ installation: Installation) -> [Int] {
            UnitCredentials.locations(in: settings, installation) { UnitCredentials.names(of: $0, in: folder.url.path) }
                .map(\.line)
        }
        #expect(lines(.units) == [6] && lines(.serveUnit).isEmpty && lines(.processes).isEmpty)
    }
}
