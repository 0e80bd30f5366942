// Chooses the currency, exchange rates and time zone for `rfmd explore` and `rfmd serve`, unless a configuration does.
import Config
import Guesser
import Import
import ImportSending
import Model
import Options
import Settings

struct ShopLocale {
    private(set) var currency: String?
    private(set) var rates: [(currency: String, rate: String)] = []
    private(set) var zone: String?
    /// Whether the user specified the zone. Otherwise it is only inferred from the files, and may not be the shop's.
    private(set) var isZoneChosen: Bool

    init(
        _ invocation: Invocation, _ settings: Settings, _ imported: ImportedFiles?, _ eventFiles: [DiskFile],
        asking terminal: Prompt?
    ) throws {
        let (importer, isZoneAnswered) = (imported?.importer, imported?.options.contains { $0.name == "zone" } == true)
        let choices = try ImportedFiles.choices(invocation)
        if let name = choices.currency, Currencies.exponent(name) == nil {
            throw invocation.usageError("--currency: '\(name)' is not a currency: use its code, such as EUR")
        }
        isZoneChosen = settings.time.zone.isExplicit || choices.zone != nil || isZoneAnswered
        if !settings.time.zone.isExplicit {
            zone = importer?.zoneName ?? choices.zone
            // If the files have orders but no zone was inferred, their times have several UTC offsets, for example
            // because of daylight saving time. Prompt for the zone.
            if zone == nil, importer?.eventCounts.orders ?? 0 > 0, let answer = terminal.flatMap(ShopLocale.askZone) {
                (zone, isZoneChosen) = (answer, true)
            }
        }
        if let zone, ZoneLoader.load(zone) == nil {
            throw invocation.usageError("--zone: there is no time zone '\(zone)': use a name such as Europe/Berlin")
        }
        var counts = importer?.orderCountsByCurrency ?? [:]
        for file in eventFiles { counts.merge(EventFileStart(file).currencyCounts, uniquingKeysWith: +) }
        let currencies = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map(\.key)
        if !settings.money.currency.isExplicit {
            // --currency names the currency of amounts that do not state their own. If the files have amounts in other
            // currencies but none in this one, the option did not apply to any amount, so it must not become the base
            // currency.
            let named = choices.currency.flatMap { currencies.isEmpty || currencies.contains($0) ? $0 : nil }
            currency = named ?? currencies.first ?? terminal.flatMap(ShopLocale.askCurrency)
        }
        let base = currency ?? settings.money.currency.value
        for other in currencies
        where other != base && !settings.money.rates.contains(where: { $0.currency.value == other }) {
            if let rate = terminal.flatMap({ ShopLocale.askRate($0, of: other, in: base) }) {
                rates.append((other, rate))
            }
        }
    }

    func applied(to settings: Settings) -> Settings {
        var settings = settings
        // These values do not come from the configuration file, so they have no real location. Line 0 distinguishes
        // them from defaults, which have line 1.
        let location = FileLocation(line: 0, column: 0)
        if let zone { settings.time.zone.value = zone }
        if let currency { settings.money.currency = Located(currency, location: location) }
        settings.money.rates += rates.map { (Located($0, location: location), Located($1, location: location)) }
        return settings
    }

    static func askZone(_ terminal: Prompt) -> String? {
        terminal.ask("What time zone is the shop in?", suggestion: ZoneLoader.machineZone) {
            ImportInterview.zoneName($0) == nil ? "Use a name such as Europe/Berlin." : nil
        }.flatMap(ImportInterview.zoneName)
    }

    private static func askCurrency(_ terminal: Prompt) -> String? {
        terminal.ask("What currency are the amounts in?", suggestion: "USD") {
            Currencies.exponent($0.uppercased()) == nil ? "Use the currency's code, such as EUR." : nil
        }?.uppercased()
    }

    /// Prompts for an exchange rate. Returns nil if the user chooses to leave out orders in this currency.
    private static func askRate(_ terminal: Prompt, of currency: String, in base: String) -> String? {
        let answer = terminal.ask(
            "Some orders are in \(currency). What is 1 \(currency) worth in \(base)?", suggestion: "leave them out"
        ) { text in
            let rate = try? Decimal(text.replacing(",", with: "."))
            let isValid = rate.map { $0.coefficient > 0 && abs($0.scale) <= 18 } ?? (text == "leave them out")
            return isValid ? nil : "Type a number such as 1.15, or press Enter to leave these orders out."
        }
        return answer == "leave them out" ? nil : answer?.replacing(",", with: ".")
    }
}
