// Writes the configuration with which `rfmd serve` starts in a new folder.
import Config
import Folders
import Glibc
import HTTPServer
import Import
import Model
import Options
import Setup
import TextIO

struct ShopSetup {
    var currency: String
    var rates: [(currency: String, rate: String)] = []
    var zone: String
    /// The attributes and dimensions that the exports have. Without exports, a later one may have any usual field.
    var schema = PortraitSchema()
    /// The absolute path of the configuration file, without its extension.
    var stem: String
    /// The daemon's port. The cockpit, the sender and the receiver have the four after it.
    var firstPort = ShopSetup.defaultPort
    /// The name under which browsers reach the cockpit, beside those of loopback.
    var hostName: String?

    static let input = "shop.events"
    private static let defaultPort = ConfigurationDraft.defaultPort

    /// Asks for what neither the options nor the exports say. Returns the exports, as the new shop reads them.
    static func writeConfiguration(_ invocation: Invocation, _ exports: ImportedFiles.Opened?) throws -> ImportedFiles?
    {
        let (file, terminal) = (try NewConfigurationFile(invocation.configPath), Prompt())
        func read(_ invocation: Invocation, asking terminal: Prompt?) throws -> ImportedFiles? {
            try exports.map {
                try ImportedFiles.read($0.files, unread: $0.unread, invocation, nil, isNewShop: true, asking: terminal)
            }
        }
        let imported = try read(invocation, asking: terminal)
        let locale = try ShopLocale(invocation, Configuration.adaptive.settings, imported, [], asking: terminal)
        guard let currency = locale.currency else {
            throw invocation.usageError(
                "\(invocation.configPath) does not exist yet, and a new shop needs its currency: add an option such as "
                    + "--currency EUR, and --zone Europe/Berlin unless this machine is in the shop's time zone")
        }
        // A zone that was only inferred from the exports' offsets would be wrong for half of the year.
        let chosenZone = locale.isZoneChosen ? locale.zone : terminal.flatMap(ShopLocale.askZone)
        let setup = ShopSetup(
            currency: currency, rates: locale.rates, zone: chosenZone ?? ZoneLoader.machineZone,
            schema: imported?.importer.schema ?? .usual, stem: file.stem, firstPort: firstFreePort())
        try file.write(setup.text, .terminal)
        printOut(
            "Wrote \(invocation.absoluteConfigPath), with the currency \(currency) and the time zone \(setup.zone).\n")
        guard let first = imported, first.invocation.value("zone") == nil else { return imported }
        // Dates without a time were read as UTC, whereas every later file is read in the shop's zone.
        var answered = first.invocation
        answered.values["zone"] = setup.zone
        answered.repeated["zone"] = [setup.zone]
        // The first reading has asked the questions and saved their answers.
        (answered.values["save-mapping"], answered.repeated["save-mapping"]) = (nil, nil)
        var again = try read(answered, asking: nil)
        again?.answers = first.answers
        return again
    }

    /// Lets several shops run on one machine.
    static func firstFreePort() -> Int {
        stride(from: defaultPort, to: defaultPort + 200, by: 10).first { first in
            (first...first + 4).allSatisfy { port in
                ListenAddress("127.0.0.1:\(port)").flatMap { try? HTTPServer(at: $0) { _ in HTTPResponse(503, "") } }
                    != nil
            }
        } ?? defaultPort
    }

    var text: String {
        func address(_ index: Int) -> String { "\"127.0.0.1:\(firstPort + index)\"" }
        let rateList = rates.map { "\($0.currency): \(YAMLText.quoted($0.rate))" }.joined(separator: ", ")
        let name = NewConfigurationFile.split(stem).name
        var lines = [
            "# rfmd's configuration. After a change, run 'rfmd reload --config' with the path of this file.",
            "# docs/reference/configuration.md describes every key. The package installs the folder docs as /usr/share/doc/rfmd.",
            "", "# The folder with all of the shop's data.",
            "data: \(YAMLText.quoted("\(name)-data"))",
            "", "# A backup is made here every night. Copy these files to another disk, or choose a folder on one.",
            "backup: { folder: \(YAMLText.quoted("\(name)-backups")) }",
            "", "# The currency cannot change after the first start. The time zone decides when a day begins.",
            "money: { currency: \(YAMLText.quoted(currency))\(rates.isEmpty ? "" : ", rates: { \(rateList) }") }",
            "time: { zone: \(YAMLText.quoted(zone)) }",
            "", "# Where orders arrive. 'rfmd add source' connects Shopify, WooCommerce, Stripe and others.",
            "inputs:", "  - topic: \(Self.input)",
            "", "# These tiers and warnings are fitted to your customers. 'rfmd presets' lists others.",
            "preset: adaptive",
            "", "identity: {}               # a guest keeps their history when they register (docs/people/identity.md)",
            "visitors: { keep: 30d }    # anonymous ids are not customers until they log in or buy (docs/people/identity.md)",
            "erasure: { within: 30d }   # 'rfmd erase' removes every copy within this time (docs/people/erasure.md)",
            "outputs: { profiles: true }   # each customer's current state, for a table in PostgreSQL",
            "", "contact:",
            "  wait_for_orders: true   # no win-backs while orders may be missing (docs/orders/sources.md)",
        ]
        lines += [
            "", "# rfmd collects only these fields (docs/rules/portraits.md). Contact fields hold personal data.",
        ]
        lines += schema.withConsent.configurationLines
        lines += [
            "", "cockpit:", "  listen: \(address(1))", "  editing: true   # managers may change rules and campaigns",
            "  uploads: true   # managers may upload exports of orders (docs/orders/files.md)",
            "  alerts: true    # destinations that list 'alerts' hear of problems (docs/operate/monitor.md)",
        ]
        if let hostName { lines += ["  names: [\(YAMLText.quoted(hostName))]"] }
        if let socket = SocketPath.replacing("\(stem)-data/cockpit.socket") { lines += ["  socket: \(socket)"] }
        lines += ["", "# 'rfmd status' and Prometheus ask here.", "http: { listen: \(address(0)) }"]
        if firstPort != Self.defaultPort {
            lines += [
                "deliver: { listen: \(address(2)) }", "receive:", "  listen: \(address(3))", "  monitor: \(address(4))",
            ]
        }
        return lines.map { "\($0)\n" }.joined()
    }
}
