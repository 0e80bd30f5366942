// Fuzzes the three forms of a fit: the YAML file, the record in `rfm.versions`, and the cockpit's report. An accepted
// fit must survive encoding, and its model must yield probabilities and finite forecasts. Also fuzzes the revisions
// that are read along with the fits.
import Analysis
import Codec
import Config
import Model
import Rules
import Settings

extension FuzzTarget {
    static let fits = FuzzTarget(
        "fits",
        tokens: [
            "nan", "inf", "-0.0", "1e-6", "1e12", "0x1p3", "-100", "9223372036854775807", "null", "365d", "? ", "\"",
            "\n  w5: 1\n  w6: 1\n  w7: 1", "\n  \"percentile(recency, 50)\": 1.5", "\\e",
        ],
        accepts: { bytes throws(Finding) in
            if let record = FitRecord(encoded: bytes) {
                try Finding.require(record.encoded.elementsEqual(bytes), "a non-canonical record was accepted")
                try FitCheck.checkUsable(record.fit)
            } else if let revision = Revision(encoded: bytes) {
                let objects = [revision, revision].latestEdits.map(\.object)
                try Finding.require(Set(objects).count == objects.count, "an object has two latest edits")
            } else if let report = FitReport(encoded: bytes) {
                try Finding.require(
                    report.encoded.withUnsafeBytes { FitReport(encoded: $0) } == report,
                    "the report changed in a round trip")
                try FitCheck.checkUsable(report.fit)
            } else {
                guard let fit = try FitCheck.load(Array(bytes)) else { return false }
                try FitCheck.checkUsable(fit)
                // rfmd writes only the statistics that rules name, and those names need no escaping.
                var plain = fit
                plain.statistics = fit.statistics.filter { $0.key.allSatisfy(FitCheck.nameCharacters.contains) }
                let reread = try FitCheck.load(Array(FitFile.text(plain).utf8))
                try Finding.require(reread?.id == plain.id, "the file changed in a round trip")
            }
            return true
        })
}

private enum FitCheck {
    static let nameCharacters = Set("abcdefghijklmnopqrstuvwxyz0123456789_(),.+-*/ ")
    private static let configuration = ConfigurationCheck.loaded(
        "warnings: [{ name: w, severity: low, when: spend_total > mean(spend_total) }]")
    private static let histories = [
        PurchaseHistory(days: 1, span: 0, spend: 0), PurchaseHistory(days: 9, span: 730, spend: 4e16),
    ]

    static func load(_ text: [UInt8]) throws(Finding) -> Fit? {
        do throws(SettingsProblems) { return try FitFile.load("fit.yaml", text: text, for: configuration) } catch {
            try ConfigurationCheck(text).check(error)
            return nil
        }
    }

    static func checkUsable(_ fit: Fit) throws(Finding) {
        try Finding.require(
            fit.encoded.withUnsafeBytes { Fit(encoded: $0) } == fit, "the fit cannot be read once it is published")
        _ = configuration.version.ruleset(with: fit)
        guard let model = fit.model else { return }
        for history in histories {
            for recency: Int64 in [0, 360, 100_000] {
                let chances = [model.risk(history, recency: recency), model.alive(history, recency: recency)]
                let spend = model.expectedSpend(history, orders: model.expectedOrders(history, recency: recency))
                try Finding.require(
                    chances.allSatisfy((0...1).contains) && spend >= 0 && spend.isFinite,
                    "the model predicts \(chances) and a spend of \(spend)")
            }
        }
    }
}
