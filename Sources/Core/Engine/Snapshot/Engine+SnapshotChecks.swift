// Validates restored customers. Checksums show that a file is unchanged, and these checks show that an engine could
// have written it. No snapshot file may crash the process.
import Model
import Rules

extension Engine {
    /// Validates a customer and returns the `contents` for their row. Returns nil if an engine with these rules could
    /// never hold such a customer, even during a sweep.
    func checkedContents(of customer: EncodedCustomer) -> CustomerRow.Contents? {
        let image = customer.image
        guard let decisions = decisions(of: image.version, customer.ordinal), image.parts.isSubset(of: .all),
            image.due == CustomerRow.never || PackedInstant.holds(image.due), Engine.isTime(image.firstSeen),
            Engine.isTime(image.lastEvent), image.firstSeen <= image.lastEvent
        else { return nil }
        let ladders = decisions.ladders
        func holds(_ ladder: Int, _ rung: UInt8) -> Bool {
            rung == CustomerRow.noRung || Int(rung) < (ladder < ladders.count ? ladders[ladder].rungCount : 0)
        }
        guard holds(0, image.rungs.0), holds(1, image.rungs.1), holds(2, image.rungs.2), holds(3, image.rungs.3) else {
            return nil
        }
        var contents: CustomerRow.Contents = []
        var net: Int64 = 0
        if let aged = customer.aged {
            guard Engine.isTime(aged.first), Engine.isTime(aged.last), aged.first <= aged.last, aged.net >= 0,
                aged.count > 0,
                aged.count <= Limits.agedOrders + UInt32(Limits.entriesPerCustomer)
            else { return nil }
            contents.insert(.aged)
            net = aged.net
        }
        if let activity = customer.activity {
            guard Engine.isActivity(activity.sum0), Engine.isActivity(activity.sum1), Engine.isTime(activity.at) else {
                return nil
            }
            contents.insert(.activity)
        }
        guard let entries = checkedEntries(of: customer), entries.sum + net.magnitude <= Engine.mostInAll else {
            return nil
        }
        return contents.union(entries.contents)
    }

    /// Returns the rules that last evaluated a customer, given the version number in their row. Returns nil if that is
    /// neither the current rules version nor the one that a sweep is replacing.
    private func decisions(of version: UInt8, _ ordinal: Int) -> DecisionTable? {
        if version == UInt8(truncatingIfNeeded: versionNumber) { return rules.decisions }
        // The sweep has already re-evaluated the customers below its cursor.
        guard let sweep, ordinal >= sweep.cursor, version == UInt8(truncatingIfNeeded: versionNumber &- 1) else {
            return nil
        }
        return sweep.oldRules.decisions
    }

    private static func isTime(_ instant: Int64) -> Bool {
        instant >= Limits.earliestTime && instant <= Limits.latestTime
    }

    /// Checks an activity sum. It is at least 1, because the latest click counts as 1 and older ones add to that. The
    /// upper bound assumes no more clicks than milliseconds.
    private static func isActivity(_ value: Double) -> Bool { value >= 1 && value < Double(Limits.latestTime) }

    /// The largest total of a customer's orders and refunds, in minor units. It allows the largest amount for each
    /// entry and for one more event. The rolled-up sum was at most `spendMinorUnits` before that. Together they are so
    /// far below Int64.max that no event can overflow.
    private static let mostEntered = UInt64(Limits.entriesPerCustomer + 1) * UInt64(Limits.amountMinorUnits)
    private static let mostInAll = UInt64(Limits.spendMinorUnits) + mostEntered

    /// Validates a customer's entries. Returns their kinds and the total of their orders and refunds, which fits easily
    /// in 64 bits.
    private func checkedEntries(of customer: EncodedCustomer) -> (contents: CustomerRow.Contents, sum: UInt64)? {
        if customer.epoch == nil { return customer.image.epoch == 0 ? checkedWhole(customer.entries) : nil }
        guard EntryStore.mayBePacked(Int(customer.image.entryCount)), let found = PackedEntry.check(customer.entries)
        else { return nil }
        return (found.contents.union(.packed), found.sum)
    }

    private func checkedWhole(
        _ bytes: UnsafeRawBufferPointer
    ) -> (contents: CustomerRow.Contents, sum: UInt64)? {
        var contents: CustomerRow.Contents = []
        var sum: UInt64 = 0
        var (warnings, others, beside) = (0, 0, 0)
        for offset in stride(from: 0, to: bytes.count, by: MemoryLayout<Entry>.stride) {
            let entry = bytes.loadUnaligned(fromByteOffset: offset, as: Entry.self)
            guard entry.isValid else { return nil }
            contents.insert(entry.kind.content)
            switch entry.kind {
            case .order:
                others += 1
                let read = entry.time + entry.delay * CivilTime.millisecondsPerDay
                if !Engine.isTime(entry.time) || !Engine.isTime(read) { return nil }
                // Both terms are far below 2^63, so the addition cannot overflow.
                sum += entry.sum.magnitude
                if sum > Engine.mostEntered { return nil }
            case .pendingRefund:
                others += 1
                if !PackedInstant.holds(entry.time) || WaitingAmount(value: entry.value, rates: paidRates.count) == nil
                {
                    return nil
                }
            case .seen:
                others += 1
                if !Engine.isTime(entry.time) { return nil }
            case .click:
                others += 1
                if !PackedInstant.holds(entry.time) { return nil }
            case .warning:
                warnings += 1
                if !PackedInstant.holds(entry.time) || entry.value != 0 { return nil }
            case .standing:
                others += 1
                let isPossible = (entry.flags.contains(.telling) ? 0...Limits.orderMinorUnits : 0...0).contains(
                    entry.value)
                if !PackedInstant.holds(entry.time) || entry.flags.isEmpty || !isPossible { return nil }
            case .paid:
                beside += 1
                if !paidRates.indices.contains(entry.ratePlace) || entry.value != entry.value.asOrderSum { return nil }
            }
        }
        let most = Limits.entriesPerCustomer
        return warnings <= Limits.warnings && others <= most && beside <= most ? (contents, sum) : nil
    }
}
