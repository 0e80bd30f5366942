// Stops a command early if no currency is configured and the event files use a currency other than the default.
// Otherwise every order would be rejected.
import Config
import Intake
import Model
import Settings

struct DefaultCurrencyCheck {
    private let currency: String
    /// The value of --config.
    private let path: String?

    /// The check applies only to a configuration that is meant for reading files: one with no brokers, no input mapping
    /// and the default `money` settings. Returns nil for any other configuration.
    init?(_ configuration: Configuration, path: String?) {
        let money = configuration.settings.money
        guard configuration.settings.address.isEmpty,
            configuration.settings.inputs.allSatisfy({ $0.intake?.wouldBeReadDirectly ?? true }), money.rates.isEmpty,
            !money.currency.isExplicit
        else { return nil }
        (currency, self.path) = (money.currency.value, path)
    }

    /// Returns a wrapper around `records` that throws while reading if the first amounts are all in other currencies.
    func watching(_ records: any OfflineRecords) -> any OfflineRecords { WatchedRecords(records, self) }

    private func failure(found: String) -> TextFailure {
        let advice =
            path.map { "add the line 'money: { currency: \(found) }' to \($0)" }
            ?? "run 'rfmd init --currency \(found)', and add --config rfmd.yaml to this command"
        return TextFailure(
            text: "the amounts are in \(found), but the default currency is \(currency): \(advice)")
    }

    private final class WatchedRecords: OfflineRecords {
        private let records: any OfflineRecords
        private let check: DefaultCurrencyCheck
        private let finder = PointerFinder()
        /// The number of records left to examine. There is a limit because each one has to be parsed twice.
        private var remainingRecords = 10_000
        private var foreignCurrencies: [String] = []
        /// The check fails after this many amounts in other currencies, unless it first sees an amount in the default
        /// currency.
        private static let maxForeignAmounts = 20

        init(_ records: any OfflineRecords, _ check: DefaultCurrencyCheck) {
            (self.records, self.check) = (records, check)
        }

        func next() throws(TextFailure) -> OfflineRecord? {
            let record = try records.next()
            guard remainingRecords > 0 else { return record }
            remainingRecords -= 1
            if let value = record?.value, finder.first(["/amount"], in: value) != nil {
                let code = finder.first(["/currency"], in: value)?.value?.uppercased() ?? check.currency
                if code == check.currency {
                    remainingRecords = 0
                    return record
                }
                if Currencies.exponent(code) != nil { foreignCurrencies.append(code) }
            }
            let hasSeenEnough =
                record == nil || remainingRecords == 0 || foreignCurrencies.count == WatchedRecords.maxForeignAmounts
            if hasSeenEnough, let found = foreignCurrencies.first { throw check.failure(found: found) }
            return record
        }
    }
}
