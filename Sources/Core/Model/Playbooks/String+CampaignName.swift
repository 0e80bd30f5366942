// The names that a user may give to a one-off or external campaign, in any language.

extension String {
    package static let campaignNameRule =
        "a name of 1 to \(Limits.campaignNameBytes) bytes, without control characters, and other than '.' or '..'"

    /// The name must be usable in a URL path. `.` and `..` are not, because browsers remove them.
    package var isCampaignName: Bool {
        (1...Limits.campaignNameBytes).contains(utf8.count) && self != "." && self != ".."
            && !unicodeScalars.contains { $0.properties.generalCategory == .control }
    }
}
