// Formats names, dates and numbers for the monthly report, in English or Chinese. The display names of ladders
// (segmentations), rungs (segments) and warnings come from the translations of the dashboard's web page.
import Assets
import Intake
import Model
import Reporting
import Rules

package struct ReportWording {
    /// The raw value is the page's locale.
    package enum Language: String {
        case english = "en"
        case chinese = "zh-CN"

        package init(parameter text: String?) throws(Problem) {
            switch text ?? "" {
            case "", "en": self = .english
            case "zh", "zh-CN": self = .chinese
            case let other: throw .invalidParameter("lang", other, "expected en or zh")
            }
        }
    }

    let language: Language
    let currency: String
    private let rules: Ruleset
    /// The page's translated strings, by key.
    private var catalog: [String: String] = [:]

    private static let monthNames = [
        "January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November",
        "December",
    ]

    package init(_ language: Language, rules: Ruleset, currency: String) {
        (self.language, self.rules, self.currency) = (language, rules, currency)
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        guard let root = Assets.file("Page/\(language.rawValue).json")?.withUnsafeBytes({ document.read($0) })
        else { return }
        for entry in root.children where entry.isString {
            catalog[entry.memberName] = entry.asText
        }
    }

    func pick(_ english: String, _ chinese: String) -> String { language == .chinese ? chinese : english }

    /// Returns the page's string for `key`, with its placeholders filled in from `values`.
    func pageText(_ key: String, _ values: [String: String] = [:]) -> String {
        // One pass, so that a value that looks like a placeholder stays as it is.
        (catalog[key] ?? key).replacing(/\{(\w+)\}/) { values[String($0.1)] ?? String($0.0) }
    }

    func sentences(_ sentences: [String?]) -> String { sentences.compactMap(\.self).joined(separator: pick(" ", "")) }

    // MARK: Names

    private func displayName(_ kind: String, _ name: String) -> String {
        catalog["\(kind).\(name)"] ?? name.prefix(1).uppercased()
            + String(name.dropFirst().map { $0 == "_" ? " " : $0 })
    }

    func ladder(_ name: String) -> String { displayName("ladder", name) }

    func field(_ name: String) -> String { displayName("field", name) }

    func warning(_ name: String) -> String { displayName("warning", name) }

    func rung(_ name: String, of ladder: String) -> String {
        let source = rules.ladders.first { $0.source.name == ladder }?.source
        let labels = source?.rungs.first { $0.name == name }.flatMap { source?.displayLabels(of: $0) }
        return labels?[language.rawValue] ?? labels?[pick("en", "zh")] ?? displayName("rung", name)
    }

    // MARK: Dates

    func month(of day: Int64) -> String {
        let date = CivilTime.date(ofDay: day)
        return pick("\(ReportWording.monthNames[Int(date.month) - 1]) \(date.year)", "\(date.year)年\(date.month)月")
    }

    func shortMonth(of day: Int64) -> String {
        let month = CivilTime.date(ofDay: day).month
        return pick(String(ReportWording.monthNames[Int(month) - 1].prefix(3)), "\(month)月")
    }

    func date(_ day: Int64) -> String {
        let date = CivilTime.date(ofDay: day)
        return pick("\(date.day) \(shortMonth(of: day)) \(date.year)", "\(month(of: day))\(date.day)日")
    }

    // MARK: Numbers

    /// Formats `units` × 10^-`digits` with commas as thousands separators.
    private func fixed(_ units: Double, digits: Int, isSigned: Bool = false) -> String {
        let rounded = Int128(exactly: units.rounded()) ?? 0
        let magnitude = String(rounded.magnitude)
        let padded = String(repeating: "0", count: max(0, digits + 1 - magnitude.count)) + magnitude
        var text = rounded < 0 ? "−" : isSigned && rounded > 0 ? "+" : ""
        for (index, digit) in padded.enumerated() {
            let wholeDigitsLeft = padded.count - digits - index
            if wholeDigitsLeft == 0 { text += "." }
            if index > 0 && wholeDigitsLeft > 0 && wholeDigitsLeft % 3 == 0 { text += "," }
            text.append(digit)
        }
        return text
    }

    func count(_ value: some BinaryInteger, isSigned: Bool = false) -> String {
        fixed(Double(value), digits: 0, isSigned: isSigned)
    }

    /// Formats a duration in the largest unit that expresses it exactly, down to minutes.
    func duration(_ milliseconds: Int64) -> String {
        let units = [(CivilTime.millisecondsPerDay, "day", "天"), (3_600_000, "hour", "小时")]
        let (size, english, chinese) = units.first { milliseconds % $0.0 == 0 } ?? (60_000, "minute", "分钟")
        return pick((milliseconds / size).counted(english), "\(milliseconds / size) \(chinese)")
    }

    func customers(_ value: some BinaryInteger) -> String {
        count(value) + pick(value == 1 ? " customer" : " customers", " 位客户")
    }

    /// Formats minor units without the currency.
    func amount(_ minorUnits: Double, isSigned: Bool = false) -> String {
        fixed(minorUnits, digits: rules.currencyExponent, isSigned: isSigned)
    }

    func money(_ minorUnits: Double) -> String { "\(amount(minorUnits)) \(currency)" }

    /// Formats minor units to about three significant digits, such as 12.3k or 1.2万.
    func shortAmount(_ minorUnits: Double) -> String {
        let major = (0..<rules.currencyExponent).reduce(minorUnits) { value, _ in value / 10 }
        let scales: [(size: Double, suffix: String)] =
            language == .chinese ? [(1e8, "亿"), (1e4, "万")] : [(1e9, "bn"), (1e6, "m"), (1e3, "k")]
        guard let scale = scales.first(where: { abs(major) >= $0.size }) else { return fixed(major, digits: 0) }
        let scaled = major / scale.size
        return (abs(scaled) < 100 ? fixed(scaled * 10, digits: 1) : fixed(scaled, digits: 0)) + scale.suffix
    }

    func percent(_ share: Double, isSigned: Bool = false) -> String {
        fixed(share * 1_000, digits: 1, isSigned: isSigned) + "%"
    }

    /// Formats a result of `periods.growth`.
    func growth(_ growth: Double, _ periods: PeriodPair) -> String {
        let size = percent(growth, isSigned: true)
        return periods.differsInLength ? pageText("shift.per.day", ["x": size]) : size
    }

    /// Formats a difference between two shares in percentage points.
    func points(_ difference: Double) -> String {
        fixed(difference * 1_000, digits: 1, isSigned: true) + pick(" points", " 个百分点")
    }
}
