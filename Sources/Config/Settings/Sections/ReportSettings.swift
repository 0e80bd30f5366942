// The `cockpit.report` section of the configuration, which says who gets the monthly report and in which language.

package struct ReportSettings: Sendable {
    /// The name at the top of the report.
    package var shop: String?
    package var mail: [Located<String>] = []
    package var language = DestinationSettings.Language.en

    package init() {}
}

extension SettingsLoader {
    static func report(_ cockpit: inout Section) -> ReportSettings {
        var report = ReportSettings()
        guard var section = cockpit.section("report") else { return report }
        report.shop = section.nonEmpty("shop")?.value
        report.mail = mailAddresses(&section)
        report.language = section.choice("language", DestinationSettings.Language.self) ?? report.language
        section.finish()
        return report
    }

    /// Reads the `mail` key. The addresses are validated strictly, because they are passed to sendmail as arguments and
    /// written into a header.
    static func mailAddresses(_ section: inout Section) -> [Located<String>] {
        let addresses = section.items("mail").compactMap { section.text(of: $0, key: section.fullKey("mail")) }
        for address in addresses {
            let parts = address.value.split(separator: "@", omittingEmptySubsequences: false)
            let isAddress =
                parts.count == 2 && parts.allSatisfy { !$0.isEmpty } && address.value.first != "-"
                && !address.value.utf8.contains { $0 <= 0x20 || $0 == 0x7F || Array("<>,;:\"".utf8).contains($0) }
            if !isAddress {
                section.problems.add(
                    address.location, section.fullKey("mail"),
                    "'\(address.value)' is not an email address such as anna@shop.example")
            }
        }
        return addresses
    }
}
