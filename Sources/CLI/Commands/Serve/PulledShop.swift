// `rfmd serve URL` creates a shop that fetches its orders from WooCommerce.
import Config
import Glibc
import Model
import Options
import Processes
import Pull
import Settings
import Setup
import TextIO
import Webhooks

struct PulledShop {
    private let address: String
    private let invocation: Invocation

    private static let ownOptions: Set = ["key-file", "secret-file", "anonymised", "yes"]

    /// Returns nil unless an operand is an address.
    init?(_ invocation: Invocation) throws {
        guard let url = invocation.operands.first(where: { $0.contains(/^(?i)https?:\/\//) }) else {
            if invocation.operands.count == 1, let name = invocation.operands.first, Self.mayBeAddress(name) {
                throw invocation.failure(
                    "cannot open '\(name)': there is no such file. If it is your shop's address, write https://\(name)")
            }
            guard let option = invocation.givenOptions.intersection(Self.ownOptions).min() else { return nil }
            throw invocation.usageError("--\(option) needs the shop's address, such as https://shop.example")
        }
        guard invocation.operands.count == 1, invocation.customerFiles.isEmpty else {
            throw invocation.usageError("give either the shop's address or exports")
        }
        let usable = Self.ownOptions.union(["config", "rebuild", "currency", "zone"])
        if let option = invocation.givenOptions.subtracting(usable).min() {
            throw invocation.usageError("--\(option) applies only to exports")
        }
        try invocation.checkAnswers()
        address = try Addition.shopAddress(url)
        self.invocation = invocation
    }

    /// Whether this is no file, begins like a host, and does not end like an export.
    private static func mayBeAddress(_ name: String) -> Bool {
        name.contains(/^(localhost|[\w-]+(\.[\w-]+)+)(:\d+)?(\/|$)/)
            && !name.lowercased().contains(/\.([ct]sv|txt|xlsx?|ods|(nd)?jsonl?|zip|gz|zst|ya?ml)$/)
            && access(name, F_OK) != 0 && errno == ENOENT
    }

    /// Everything is asked and tried first, so that a wrong key or Ctrl-C leaves the folder empty.
    func writeConfiguration() throws {
        var caller = TerminalAdditionCaller(invocation: invocation, isNewShop: true)
        for (_, kind, title) in Addition.consumerSecrets {
            caller.knownSecrets[kind] = try caller.readSecret(kind, title: title).withoutPadding
        }
        let shop = try overview(caller.knownSecrets)
        var request = Addition(kind: "woocommerce", isSource: true, configPath: invocation.configPath)
        (request.url, request.anonymised) = (address, invocation.value("anonymised") ?? caller.chooseAnonymised())
        _ = try ShopSetup.writeConfiguration(withLocale(of: shop), nil)
        do {
            AddCommand.printSentences(try request.perform(for: caller, .terminal).notes)
        } catch {
            unlink(invocation.configPath)
            throw error
        }
    }

    private func overview(_ secrets: [Addition.SecretKind: String]) throws -> WooCommerceAPI.Overview {
        let api = WooCommerceAPI(
            url: address, key: Secret(secrets[.consumerKey] ?? ""), secret: Secret(secrets[.key] ?? ""),
            certificates: nil)
        do { return try api.overview() } catch {
            // `rfmd add` needs a configuration, and there is none yet.
            let remedy = error.remedy.replacing(PullFailure.addShopCommand, with: "rfmd serve")
            throw Addition.Refusal(PullFailure(error.text, remedy: remedy))
        }
    }

    /// Adds the shop's currency and zone as options, unless they are given or rfmd does not know them.
    private func withLocale(of shop: WooCommerceAPI.Overview) -> Invocation {
        var completed = invocation
        func setDefault(_ option: String, to value: String) {
            guard invocation.value(option) == nil else { return }
            (completed.values[option], completed.repeated[option]) = (value, [value])
        }
        if let currency = shop.currency, Currencies.exponent(currency) != nil { setDefault("currency", to: currency) }
        if let zone = shop.zone, ZoneLoader.load(zone) != nil { setDefault("zone", to: zone) }
        return completed
    }

    /// A container repeats its command at every start, which is fine as long as the file says the same.
    func requireMatch(_ settings: Settings) throws {
        guard let topic = settings.pull(ofShop: address)?.topic.value else {
            let command = addCommand(["--url", address])
            throw invocation.usageError("\(invocation.configPath) exists already: add the shop with '\(command)'")
        }
        let input = settings.inputs.first { $0.topic.value == topic }
        let stored = input?.intake?.inlineMapping.switches[.anonymisedOrders] == true ? "erase" : "keep"
        guard let given = invocation.value("anonymised"), given != stored else { return }
        let command = addCommand(["--topic", topic, "--anonymised", given])
        throw invocation.usageError(
            "--anonymised differs from anonymised_orders in \(invocation.configPath), which is \(stored): leave the "
                + "option out, or change the file with '\(command)'")
    }

    private func addCommand(_ options: [String]) -> String {
        let config = invocation.value("config").map { ["--config", $0] } ?? []
        return "rfmd add source woocommerce \(ShellText.line(options + config))"
    }
}
