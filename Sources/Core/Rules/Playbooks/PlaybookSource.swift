// The configured definition of a playbook (docs/cockpit/campaigns.md). A playbook is an automated campaign: after a
// trigger fires, the customer enters it and is assigned to one of its arms (variants of the action) or to the holdout
// (control group). This type has only what affects the engine's decisions and events, so it leaves out costs.
import Model

package struct PlaybookSource: Sendable, Equatable {
    package enum Trigger: Sendable, Equatable {
        case warning(String)
        case tag(String)
        /// A move between the rungs (segments) of a ladder (segmentation). An empty list matches any rung, and at most
        /// one of the two lists may be empty.
        case ladder(String, from: [String], to: [String])
        /// The time of a one-off campaign, which goes to all customers for whom `condition` then holds.
        case once(Int64)
    }

    package struct Arm: Sendable, Equatable {
        package var name: String
        package var weight: Int
        /// The parameters that the action carries, such as a coupon code. The configuration lists them under `with`.
        package var parameters: [String: String]

        /// The name of the single implicit arm in a playbook that lists no arms.
        package static let defaultName = ListedRecipient.defaultArm
        package static let weights = 1...10_000

        package init(name: String = defaultName, weight: Int = 1, parameters: [String: String] = [:]) {
            (self.name, self.weight, self.parameters) = (name, weight, parameters)
        }
    }

    package var name: String
    package var trigger: Trigger
    /// The delay between the trigger and the entry. All durations are in ms.
    package var wait: Int64 = 0
    /// The rule that must hold for a customer to enter. The configuration calls it `when`.
    package var condition: String?
    /// The minimum time before the same customer can enter the playbook again.
    package var again = 30 * CivilTime.millisecondsPerDay
    /// How long an action stays valid after it becomes due.
    package var expires = 3 * CivilTime.millisecondsPerDay
    /// How long a customer's orders are measured after they enter the playbook.
    package var window = 30 * CivilTime.millisecondsPerDay
    /// The share of customers in the holdout, in ten-thousandths.
    package var holdout = 0
    package var salt: String
    package var arms = [Arm()]
    /// The name of an order dimension, such as `category`. Each action carries that dimension's most frequent value in
    /// the customer's orders.
    package var favourite: String?
    /// The name of the consent that this playbook checks instead of `ContactPolicy.consent`.
    package var consent: String?
    /// If nil, an order ends the playbook unless a move to a better rung triggered it.
    package var onOrder: OrderReaction?
    /// Each arm's destination, which its actions then carry. It is empty unless the rules can be edited, because the
    /// sender otherwise finds the destinations in its own file.
    package var destinations: [String?] = []

    /// True if the sender gets every action, and so knows whom the playbook has reached.
    package var isCountedBySender: Bool { !destinations.isEmpty && !destinations.contains(nil) }

    /// The valid values of `wait` and `again`. The upper bound is how long rfmd remembers a customer's entries.
    package static let delays: ClosedRange<Int64> = 0...ContactHistory.Entry.lifetime
    /// The valid values of `expires` and `window`. A window must end while its orders are still retained.
    package static let lifetimes: ClosedRange<Int64> = 60_000...365 * CivilTime.millisecondsPerDay
    package static let holdouts = 0...Assignment.buckets - 1
    /// How long after its time a one-off campaign may reach a shard, and how late a customer may enter it.
    package static let maxOnceDelay: Int64 = 3_600_000

    package init(name: String, trigger: Trigger) { (self.name, self.trigger, salt) = (name, trigger, name) }

    package var onceTime: Int64? { if case .once(let time) = trigger { time } else { nil } }

    /// When the last action of a one-off campaign has expired. Quiet hours delay an entry by up to a day.
    package var onceEnd: Int64? {
        onceTime.map { $0 + Self.maxOnceDelay + wait + CivilTime.millisecondsPerDay + expires }
    }

    /// A hash of the experiment's design, as eight hexadecimal digits. It changes whenever the salt, holdout, window or
    /// arms change, because results from before and after such a change must not be combined.
    package var phase: String {
        let buffer = ByteBuffer()
        buffer.appendLengthPrefixed(salt)
        buffer.append(Int64(holdout))
        buffer.append(window)
        for arm in arms {
            buffer.appendLengthPrefixed(arm.name)
            buffer.append(Int64(arm.weight))
            buffer.append(Int64(arm.parameters.count))
            for (key, value) in arm.parameters.sorted(by: { $0.key < $1.key }) {
                buffer.appendLengthPrefixed(key)
                buffer.appendLengthPrefixed(value)
            }
        }
        return String(Digest(of: buffer.bytes).description.prefix(8))
    }

    /// Returns the customer's arm, or nil if they are held out.
    package func arm(of customer: UnsafeRawBufferPointer) -> Arm? {
        Assignment.arm(of: customer, salt: salt, holdout: holdout, weights: arms.map(\.weight)).map { arms[$0] }
    }

    var isValid: Bool {
        let names = arms.map(\.name)
        return [wait, again].allSatisfy(Self.delays.contains) && [expires, window].allSatisfy(Self.lifetimes.contains)
            && Self.holdouts.contains(holdout) && (1...Limits.arms).contains(arms.count)
            && arms.allSatisfy { Arm.weights.contains($0.weight) } && Set(names).count == names.count
            && onceTime.map((Limits.earliestTime...Limits.latestTime).contains) != false
            && !names.contains(Assignment.holdoutName)
            && (names + [name]).allSatisfy { (1...Limits.campaignNameBytes).contains($0.utf8.count) }
    }
}

extension EntryRetention {
    /// What one rules version needs. The entry of a one-off campaign outlasts the time in which the campaign can be
    /// added again and still fire. Any other playbook may only be paused, so its entries get the full lifetime.
    package init(_ playbooks: [PlaybookSource], _ contact: ContactPolicy) {
        var periods: [String: Int64] = [:]
        for playbook in playbooks {
            periods[playbook.name] =
                playbook.onceTime == nil
                ? ContactHistory.Entry.lifetime : max(playbook.again, PlaybookSource.maxOnceDelay)
        }
        self.init(periods: periods, capTimes: contact.cap?.times ?? 0, capPeriod: contact.cap?.period ?? 0)
    }
}
