// The configured definition of a playbook, as far as it affects the engine's decisions (docs/playbooks.md). Destinations
// and costs are not part of it.
import Model

package struct PlaybookSource: Sendable, Equatable {
    package enum Trigger: Sendable, Equatable {
        case warning(String)
        case tag(String)
        /// An empty list stands for any rung. At most one of them is empty.
        case ladder(String, from: [String], to: [String])
    }

    package struct Arm: Sendable, Equatable {
        package var name: String
        package var weight: Int
        /// The values of `with`, which the action carries.
        package var parameters: [String: String]

        /// The name of the only arm of a playbook that lists none.
        package static let defaultName = "action"
        package static let weights = 1...10_000

        package init(name: String = defaultName, weight: Int = 1, parameters: [String: String] = [:]) {
            (self.name, self.weight, self.parameters) = (name, weight, parameters)
        }
    }

    package var name: String
    package var trigger: Trigger
    /// All durations are in ms.
    package var wait: Int64 = 0
    /// The rule of `when`.
    package var condition: String?
    package var again = 30 * CivilTime.millisecondsPerDay
    package var expires = 3 * CivilTime.millisecondsPerDay
    /// How long after their entry a customer's orders are measured.
    package var window = 30 * CivilTime.millisecondsPerDay
    /// The held-out share, in ten-thousandths.
    package var holdout = 0
    package var salt: String
    package var arms = [Arm()]
    /// The dimension whose most frequent value an action carries.
    package var favourite: String?
    /// The consent that replaces `ContactPolicy.consent`.
    package var consent: String?

    /// The valid values of `wait` and `again`. Entries are remembered for no longer.
    package static let delays: ClosedRange<Int64> = 0...400 * CivilTime.millisecondsPerDay
    /// The valid values of `expires` and `window`. A window must end while its orders are still retained.
    package static let lifetimes: ClosedRange<Int64> = 60_000...365 * CivilTime.millisecondsPerDay
    package static let holdouts = 0...Assignment.buckets - 1

    package init(name: String, trigger: Trigger) { (self.name, self.trigger, salt) = (name, trigger, name) }

    /// Eight hexadecimal digits that change whenever results can no longer be added to the earlier ones.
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
            && !names.contains(Assignment.holdoutName)
            && (names + [name]).allSatisfy { (1...Limits.campaignNameBytes).contains($0.utf8.count) }
    }
}
