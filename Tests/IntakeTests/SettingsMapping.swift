// Compiles the mapping of the first input in a configuration file.
import Codec
import Intake
import Model
import Settings

@testable import Config

enum SettingsMapping {
    static func read(_ text: [UInt8]) throws -> SourceMapping {
        var mapping: SourceMapping?
        _ = try SettingsLoader.load(text: text, file: "test.yaml", origin: .operatorFile, secrets: .none) {
            settings, problems in
            guard let input = settings.inputs.first, let intake = input.intake else { return }
            var money = MoneyRules(currency: settings.money.currency.value, exponent: 2)
            for (code, rate) in settings.money.rates {
                let exponent = Currencies.exponent(code.value) ?? 2
                money.rates[code.value] = (try? Decimal(rate.value)).map { .init(rate: $0, exponent: exponent) }
            }
            mapping = MappingCompiler.mapping(input, intake, "inputs[0]", money, calendar: .utc, problems)
        }
        guard let mapping else { throw NoIntake() }
        return mapping
    }

    struct NoIntake: Error {}
}
