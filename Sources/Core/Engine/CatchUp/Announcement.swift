// What one output event said about a customer. A restored engine uses it to avoid saying the same again.
import Model

package struct Announcement {
    package var kind: EffectKind
    /// The ladder, warning, tag, playbook or campaign.
    package var name: String
    /// The new rung, the severity, the arm, the reason for a skip, or the kind of feedback.
    package var value: String
    /// The event's `raised_at`, `effective_at`, `triggered_at` or `occurred_at`, or 0. A rung that a recount takes
    /// from the old state has the time of the customer's latest event.
    package var time: Int64
    package var decidedAt: Int64 = 0
    /// Sorts one customer's events across topics. The default means that the event is older than the backup.
    package var order: (genesis: Int64, position: UInt64) = (.min, 0)
    /// The former rung.
    package var from = ""
    package var publishedCause = Cause.version
    /// The event's `rules_version`, until an engine has the announcement.
    package var version = ""
    /// The cause of the latest withheld effect on the same subject.
    var cause = Cause.deadline
    var event: [UInt8] = []

    package init(_ kind: EffectKind, name: String, value: String = "", time: Int64 = 0) {
        (self.kind, self.name, self.value, self.time) = (kind, name, value, time)
    }

    /// True for a raised warning, a pending downgrade and an entered tag.
    var isOpen: Bool { kind == kind.subject }

    /// True if subscribers have never heard of the subject (see `absent`).
    var isAbsent: Bool { time == Limits.earliestTime }

    /// True if the announcement gives the result of a wait for a playbook.
    var endsWait: Bool { kind == .trialEntered || kind == .trialSkipped }

    package var isValid: Bool {
        let hasNames = kind != .trialEntered || !name.isEmpty && !value.isEmpty
        return hasNames && max(name.utf8.count, value.utf8.count) <= Limits.campaignNameBytes
            && event.count <= Limits.eventIDBytes && PackedTimestamp.canRepresent(time) && Engine.isValidTime(decidedAt)
    }
}

extension EffectKind {
    /// The kind that begins the state which this kind changes. It is nil for events that describe no state.
    var subject: EffectKind? {
        switch self {
        case .rungChanged: .rungChanged
        case .warningRaised, .warningResolved: .warningRaised
        case .downgradePending, .downgradeWithdrawn: .downgradePending
        case .tagEntered, .tagLeft: .tagEntered
        default: nil
        }
    }
}

extension [Announcement] {
    /// The first published merge or erasure of the id that the engine has not repeated yet.
    var departure: Announcement? { first(where: \.kind.isMergeOrErasure) }

    /// True if subscribers have heard of a rung, a warning, a downgrade or a tag since the id's last merge or erasure.
    var describesCustomer: Bool { contains { $0.kind.subject != nil && !$0.isAbsent } }

    func index(of subject: EffectKind, _ name: String) -> Int? {
        firstIndex { $0.kind.subject == subject && $0.name == name }
    }

    /// Adds an announcement in its order, and drops those that are outdated. The order of the calls does not matter.
    mutating func fold(_ new: Announcement) {
        if let subject = new.kind.subject, let index = index(of: subject, new.name) {
            if self[index].order > new.order { return }
            remove(at: index)
        }
        insert(new, at: lastIndex { $0.order <= new.order }.map { $0 + 1 } ?? 0)
        if new.kind == .trialEntered || new.kind == .actionWithdrawn { dateWithdrawals(from: new.name) }
        guard let departure = last(where: \.kind.isMergeOrErasure) else { return }
        removeAll { $0.kind.subject != nil && $0.order < departure.order }
    }

    /// A withdrawal ends the actions up to its time. That must include the one before it, even if a clock that was ahead
    /// dated that action.
    private mutating func dateWithdrawals(from playbook: String) {
        var enteredAt = Int64.min
        for index in indices where self[index].name == playbook {
            if self[index].kind == .trialEntered { enteredAt = self[index].decidedAt }
            if self[index].kind == .actionWithdrawn {
                self[index].decidedAt = Swift.max(self[index].decidedAt, enteredAt)
            }
        }
    }

    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        for item in self {
            buffer.append(item.kind.rawValue)
            for cause in [item.cause, item.publishedCause] { buffer.append(cause.rawValue) }
            for text in [item.name, item.value, item.from, item.version] { buffer.appendLengthPrefixed(text) }
            for number in [item.time, item.decidedAt, item.order.genesis] { buffer.append(number) }
            buffer.append(item.order.position)
            item.event.withUnsafeBytes(buffer.appendLengthPrefixed)
        }
        return buffer.array
    }

    init(encoded bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        self = []
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            guard let kind = EffectKind(rawValue: try reader.read()), let cause = Cause(rawValue: try reader.read()),
                let publishedCause = Cause(rawValue: try reader.read())
            else { throw .init(offset: reader.offset) }
            var item = try Announcement(kind, name: reader.readString(), value: reader.readString())
            (item.from, item.version) = try (reader.readString(), reader.readString())
            (item.time, item.decidedAt) = try (reader.read(), reader.read())
            item.order = try (reader.read(), reader.read())
            (item.cause, item.event) = (cause, [UInt8](try reader.readLengthPrefixed()))
            item.publishedCause = publishedCause
            guard item.isValid else { throw .init(offset: reader.offset) }
            append(item)
        }
    }
}
