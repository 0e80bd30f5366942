// The `cockpit` section of the configuration. The cockpit is the process that serves rfmd's web page and the API for
// customer queries.

package struct CockpitSettings: Sendable {
    package var listen = Located("127.0.0.1:9470", location: FileLocation(line: 1, column: 1), key: "cockpit.listen")
    /// The host names that browsers may use to reach the cockpit, in addition to this machine's own.
    package var hostNames: [Located<String>] = []
    /// The Unix socket that local commands use to query the cockpit.
    package var socket = Located(
        "/run/rfmd-cockpit/socket", location: FileLocation(line: 1, column: 1), key: "cockpit.socket")
    /// A URL template that links to a customer in another system.
    package var customerLink: Located<String>?
    /// A rule that selects which customers may appear on the follow-up list. That list shows whom to contact.
    package var followUp: Located<String>?
    /// The folder that holds the change history, the follow-up marks and the user accounts.
    package var folder = Located(
        "/var/lib/rfmd-cockpit", location: FileLocation(line: 1, column: 1), key: "cockpit.folder")
    /// How many days of change history to keep.
    package var historyDays = 400
    /// The maximum size of the change history, in bytes.
    package var historyBytes = 2 << 30
    /// Whether users can mark follow-ups as done in this cockpit. Enable it on only one cockpit per consumer group.
    package var acceptsFollowUpMarks = true
    /// Whether this cockpit publishes its alerts to Kafka. Enable it on only one cockpit per consumer group.
    package var publishesAlerts: Bool { alerts ?? isAskedForAlerts }
    /// The value of `cockpit.alerts`.
    package var alerts: Bool?
    /// Whether a destination lists alerts, in a shop that cannot have a second cockpit.
    var isAskedForAlerts = false
    /// Whether managers can change rules and playbooks in the cockpit. The daemon and the sender read this too.
    package var allowsEditing = false
    /// Whether managers can upload order files in the cockpit. The daemon reads this too.
    package var uploads = false
    /// The value of `cockpit.rights`, which lets users record opt-outs, and download and erase a customer's data.
    var rights: Bool?
    /// Whether an address that an owner enters may be private, or use plain http.
    package var allowsPrivateAddresses = false
    package var lists: [ListSettings] = []
    package var report = ReportSettings()

    package static let placeholder = "{customer_id}"
}

extension Settings {
    /// On Kafka the cockpit must write to a further topic for this, so there it has to be asked for.
    package var offersRights: Bool { cockpit.rights ?? (data != nil && routesCustomers) }
}

/// An entry in `cockpit.lists`: a named query, and where to deliver its result.
package struct ListSettings: Sendable {
    package var name = ""
    package var condition: Located<String>?
    package var order: Located<String>?
    package var limit: Int?
    /// Whether the list has only customers who may be contacted, or nil if the key is absent.
    package var isContactable: Bool?
    package var folder: Located<String>?
    package var mail: [Located<String>] = []
}

extension SettingsLoader {
    static func cockpit(_ root: inout Section, routesCustomers: Bool) -> CockpitSettings {
        var cockpit = CockpitSettings()
        guard var section = root.section("cockpit") else { return cockpit }
        cockpit.listen = section.nonEmpty("listen") ?? cockpit.listen
        cockpit.hostNames = section.items("names").compactMap { section.text(of: $0, key: section.fullKey("names")) }
        cockpit.socket = section.nonEmpty("socket") ?? cockpit.socket
        cockpit.customerLink = section.checked("customer_link") { link in
            let isWeb = link.hasPrefix("https://") || link.hasPrefix("http://")
            return isWeb
                && link.split(separator: CockpitSettings.placeholder, omittingEmptySubsequences: false).count == 2
                ? nil
                : "expected a URL that contains \(CockpitSettings.placeholder) once, such as https://crm.example/people/\(CockpitSettings.placeholder)"
        }
        cockpit.followUp = section.nonEmpty("follow_up")
        cockpit.folder = section.nonEmpty("folder") ?? cockpit.folder
        if var history = section.section("history") {
            cockpit.historyDays = history.integer("days", in: 1...1_100) ?? cockpit.historyDays
            cockpit.historyBytes = history.size("bytes", in: 16 << 20...1 << 40) ?? cockpit.historyBytes
            history.finish()
        }
        cockpit.acceptsFollowUpMarks = section.flag("ticks") ?? cockpit.acceptsFollowUpMarks
        cockpit.alerts = section.flag("alerts")
        cockpit.allowsEditing = section.flag("editing") ?? cockpit.allowsEditing
        cockpit.uploads = section.flag("uploads") ?? cockpit.uploads
        cockpit.rights = section.flag("rights")
        for (key, isOn, subject) in [
            ("uploads", cockpit.uploads, "uploads"), ("rights", cockpit.rights == true, "requests"),
        ]
        where isOn && !routesCustomers {
            section.problems.add(
                section.locationOfKey(key), section.fullKey(key),
                "needs 'identity' or 'erasure', because \(subject) pass through the intake: add the line 'identity: {}'"
            )
        }
        cockpit.allowsPrivateAddresses = section.flag("private_addresses") ?? false
        cockpit.lists = section.items("lists").enumerated().map {
            list(Section($1, path: "\(section.fullKey("lists"))[\($0)]", problems: section.problems))
        }
        for (index, list) in cockpit.lists.enumerated()
        where cockpit.lists[..<index].contains(where: { $0.name == list.name }) && !list.name.isEmpty {
            section.problems.add(section.location, "cockpit.lists[\(index)].name", "duplicate list name '\(list.name)'")
        }
        cockpit.report = report(&section)
        section.finish()
        return cockpit
    }

    private static func list(_ listSection: Section) -> ListSettings {
        var (section, list) = (listSection, ListSettings())
        // The name is restricted because it becomes part of a file name and of a systemd unit name.
        let name = section.required("name", at: section.location)
        if let name {
            let hasValidCharacters = name.value.utf8.allSatisfy { byte in
                byte == 0x2D || byte == 0x5F || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte
                    || UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
            }
            if !hasValidCharacters {
                section.problems.add(
                    name.location, section.fullKey("name"),
                    "may contain only letters, digits, - and _, such as call-today")
            }
            list.name = name.value
        }
        list.condition = section.nonEmpty("where")
        list.order = section.nonEmpty("sort")
        list.limit = section.integer("limit", in: 1...100_000_000)
        list.isContactable = section.flag("contactable")
        list.folder = section.checked("folder") {
            $0.hasPrefix("/") ? nil : "expected an absolute path, such as /srv/lists"
        }
        list.mail = mailAddresses(&section)
        section.finish()
        return list
    }
}
