// Validates a rules version, the stored form of the configured rules, after it is read from Kafka. The checks are as
// strict as those for a configuration file, because a corrupt version could otherwise crash the process later.
import Model
import Rules

extension Version {
    /// No ISO 4217 currency has more decimal places than this.
    private static let maxCurrencyDigits = 4
    private static let maxRateDigits = 18

    /// True if all values are in range, so that no computation with them can overflow.
    var isValid: Bool {
        let day = CivilTime.millisecondsPerDay
        let maxDuration = 36_500 * day
        guard halfLives[0] > 0, halfLives[0] < halfLives[1], halfLives[1] <= maxDuration,
            (0...maxDuration).contains(maxFuture),
            zone.offsets.allSatisfy({ $0.magnitude < UInt64(day) }),
            zone.transitions.allSatisfy({ $0 >= Limits.earliestTime && $0 <= Limits.latestTime + maxDuration }),
            warnings.allSatisfy({ (0...maxDuration).contains($0.cooldown) && LadderSource.delayRange.contains($0.hold) }
            ),
            ladders.allSatisfy({
                [$0.grace, $0.hold].allSatisfy(LadderSource.delayRange.contains)
                    && LadderSource.marginRange.contains($0.margin)
            }),
            visitors.map({ VisitorPolicy.keepRange.contains($0.keep) }) != false, keptWindow <= Limits.windowDays,
            scores?.isValid != false, schema.isValid, (0...Version.maxCurrencyDigits).contains(money.exponent)
        else { return false }
        for rate in money.rates.values {
            guard rate.rate.coefficient > 0,
                (-Version.maxRateDigits...Version.maxRateDigits).contains(rate.rate.scale),
                (0...Version.maxCurrencyDigits).contains(rate.exponent)
            else { return false }
        }
        return mappings.allSatisfy { $0.isValid }
    }
}

extension Mapping {
    /// The maximum number of JSON pointers that are looked up in one record.
    static let maxPointers = 64

    fileprivate var isValid: Bool {
        let sources = [kindSource, anonymous] + fields.values
        var pointers = skipPointers + backfillPointers
        for source in sources { if case .pointers(let more) = source { pointers += more } }
        return pointers.count <= Mapping.maxPointers && portrait.pointers.count <= PortraitMapping.maxPointers
            && feedback.pointers.count <= Mapping.maxPointers
            && (pointers + portrait.pointers + feedback.pointers).allSatisfy(Mapping.isPointer)
            && (0...36_500 * CivilTime.millisecondsPerDay).contains(clickDeduplicationMilliseconds)
    }

    /// Returns true if `text` is a valid JSON pointer (RFC 6901).
    private static func isPointer(_ text: String) -> Bool {
        var rest = text.utf8[...]
        guard rest.first == 0x2F else { return rest.isEmpty }
        while let tilde = rest.firstIndex(of: 0x7E) {
            rest = rest[rest.index(after: tilde)...]
            guard rest.first == 0x30 || rest.first == 0x31 else { return false }
        }
        return true
    }
}
