// Converts the configured playbooks into the engine's rules, the settings for measuring their results, and the
// destinations of their actions. A playbook is an automated campaign: when its trigger fires for a customer, rfmd
// assigns the customer to one of its arms (variants) or to its holdout (control group).
import Analysis
import Codec
import Model
import Rules
import Settings

extension PlaybookSource {
    init(_ playbook: PlaybookSettings) {
        let trigger: Trigger =
            switch playbook.trigger {
            case .warning(let name)?: .warning(name.value)
            case .tag(let name)?: .tag(name.value)
            case .once(let time)?: .once(time)
            case .ladder(let name, let from, let to)?: .ladder(name.value, from: from.map(\.value), to: to.map(\.value))
            // A missing trigger has already been reported as a problem. This placeholder lets the playbook's rule be
            // checked too.
            case nil: .warning("")
            }
        self.init(name: playbook.name.value, trigger: trigger)
        (wait, again, expires) = (playbook.wait ?? wait, playbook.again ?? again, playbook.expires ?? expires)
        (window, holdout, salt) = (playbook.window ?? window, playbook.holdout ?? holdout, playbook.salt ?? salt)
        (condition, favourite, consent) = (playbook.when?.value, playbook.favourite?.value, playbook.consent?.value)
        onOrder = playbook.onOrder
        arms = playbook.arms.map { Arm(name: $0.armName, weight: $0.weight ?? 1, parameters: $0.action.parameters) }
    }
}

extension PlaybookSettings.Arm {
    fileprivate var armName: String { name ?? PlaybookSource.Arm.defaultName }
}

extension ContactPolicy {
    init(_ settings: Settings) {
        self.init()
        cap = settings.contact.cap.map { Cap(times: $0.times, period: $0.period) }
        quiet = settings.contact.quiet.map { QuietHours(start: $0.start, end: $0.end) }
        consent = settings.contact.consent?.value
        requiresConsent = settings.contact.requiresConsent != nil
        readsFeedback = settings.campaigns.feedback != nil
    }
}

extension Configuration {
    /// The margins, costs and defaults used to measure campaigns.
    package var campaigns: CampaignSettings {
        let exponent = version.money.exponent
        // Shifting the decimal point in the text keeps an amount such as 0.07 exact.
        func minorUnits(_ amount: Decimal?) -> Double {
            amount.flatMap { Double("\($0.coefficient)e\(exponent - $0.scale)") } ?? 0
        }
        var campaigns = CampaignSettings()
        campaigns.margin = settings.campaigns.margin ?? campaigns.margin
        campaigns.window = settings.campaigns.window ?? campaigns.window
        for playbook in settings.playbooks {
            var economics = CampaignEconomics()
            economics.margin = playbook.margin ?? campaigns.margin
            economics.spendLimit = playbook.spendLimit.flatMap { try? Decimal($0.value).minorUnits(exponent: exponent) }
            for arm in playbook.arms {
                economics.costs[arm.armName] = .init(
                    perCustomer: minorUnits(arm.action.cost), perOrder: minorUnits(arm.action.costPerOrder))
            }
            campaigns.playbooks[playbook.name.value] = economics
        }
        return campaigns
    }

    package var actionRoutes: [(playbook: String, arm: String, destination: String)] { settings.actionRoutes }

    /// The labels of the playbooks that have one, by name.
    package var playbookLabels: [String: String] {
        settings.playbooks.reduce(into: [:]) { $0[$1.name.value] = $1.label }
    }
}

extension Settings {
    var playbookSources: [PlaybookSource] {
        playbooks.map { playbook in
            var source = PlaybookSource(playbook)
            if cockpit.allowsEditing { source.destinations = playbook.arms.map { $0.action.destination?.value } }
            return source
        }
    }

    /// The destination of each arm that has one.
    var actionRoutes: [(playbook: String, arm: String, destination: String)] {
        playbooks.flatMap { playbook in
            playbook.arms.compactMap { arm in
                arm.action.destination.map { (playbook.name.value, arm.armName, $0.value) }
            }
        }
    }
}
