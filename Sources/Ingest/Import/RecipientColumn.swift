// Judges one column of a campaign's recipient list: whether it marks the control group, or holds the send time.
import Guesser
import Tables

struct RecipientColumn {
    enum Flag {
        /// A yes puts the customer in the control group, as under `Holdout`.
        case heldOut
        /// A no puts the customer in the control group, as under `Treated`.
        case treated
        /// The column may mark a control group, as `Mailed` and `Test/Control` may.
        case unclear
    }

    let name: ColumnName
    /// The first few distinct values that are not empty.
    private(set) var values: [String] = []
    private var hasDate = false

    init(_ name: ColumnName) { self.name = name }

    mutating func add(_ row: Row, _ column: Int) {
        if row[column].isEmpty || values.count > 2 * RecipientList.maxGroups { return }
        hasDate = hasDate || RecipientList.time(row, column) != nil
        if !values.contains(row.text(column)) { values.append(row.text(column)) }
    }

    private var words: [String] { name.normalised.split(separator: " ").map(String.init) }

    // MARK: The control group

    /// Returns nil if the value is neither a yes nor a no. An empty cell is a no.
    func isYes(_ value: String) -> Bool? {
        if ["", "-", "null"].contains(value.lowercased()) { return false }
        return ConsentHeader.yesOrNo(value, beside: values) ?? (value.lowercased() == "x" ? true : nil)
    }

    var flag: Flag? {
        let answers = values.map(isYes)
        let subject = words.filter { !Self.fillers.contains($0) }.joined().replacing("是否", with: "")
        if Self.controlNames.contains(subject) {
            let hasMarks = answers.contains { $0 != false } && !values.contains(where: Self.isControl)
            return hasMarks ? .heldOut : nil
        }
        guard answers.contains(true), !answers.contains(nil) else { return nil }
        if Self.treatedNames.contains(subject) { return .treated }
        // "Control" and "test" have everyday meanings too, as in `Pest control` and `Test account`.
        let rest = words.filter { $0 != "control" && $0 != "test" }
        let isExperiment =
            rest.allSatisfy { Self.fillers.contains($0) || $0.allSatisfy(\.isNumber) }
            || rest.contains(where: (Self.experimentWords + Self.contactWords).contains)
        let relevant = isExperiment ? words : rest
        let mayMark = answers.contains(false) && relevant.contains(where: Self.contactWords.contains)
        return mayMark || Self.controlNames.contains(where: relevant.joined().contains) ? .unclear : nil
    }

    static func isControl(_ group: String) -> Bool { controlNames.contains(ConsentHeader.compact(group)) }

    private static let fillers = ConsentHeader.list("is, was, in, ist, group, flag, member, y, n, 0, 1")
    private static let controlNames = ConsentHeader.list(
        """
        control, control group, ctrl, holdout, holdout group, held out, holdback, kontrolle, kontrollgruppe, temoin, \
        groupe temoin, grupo de control, grupo control, 对照, 对照组, 對照組, 対照群, 대조군
        """)
    private static let treatedNames = ConsentHeader.list("treatment, treated, treat, testgruppe, 实验组")
    private static let experimentWords = ConsentHeader.list(
        """
        group, grupo, arm, cell, cohort, segment, sample, variant, split, experiment, campaign, email, sms, global, \
        universal, random, target, ab, b, vs, or, not, non, no
        """)
    private static let contactWords = ConsentHeader.list(
        "sent, mailed, emailed, contacted, received, exposed, targeted, treated, treatment, test, withheld, cg")

    // MARK: The send time

    /// How well a name fits the time at which this campaign was sent, from worst to best.
    enum SendTimeFit: Comparable {
        case otherMessage, anyDate, someMessage, exact
    }

    /// Requiring a date rules out counts such as `Emails sent`.
    var sendTimeFit: SendTimeFit? {
        guard hasDate else { return nil }
        let rest = words.filter { !Self.timeWords.contains($0) }
        if rest.isEmpty { return words.isEmpty ? nil : .anyDate }
        guard !name.has(.number), rest.contains(where: Self.isSendWord) else { return nil }
        if rest.contains(where: { word in Self.otherMessageWords.contains(where: word.hasPrefix) }) {
            return .otherMessage
        }
        return rest.count == 1 ? .exact : .someMessage
    }

    /// Accepts a compound with a word for time, such as `Versanddatum`, but not `Sender` or `Sendungsnummer`.
    private static func isSendWord(_ word: String) -> Bool {
        sendWords.contains { stem in
            word == stem
                || word.hasPrefix(stem)
                    && (timeWords + ["zeit", "zeitpunkt", "tag", "termin"]).contains(where: word.hasSuffix)
        }
    }

    private static let timeWords = ConsentHeader.list(
        "date, time, timestamp, at, on, of, utc, campaign, datum, am, 日期, 时间")
    private static let sendWords = ConsentHeader.list("sent, send, sending, sendout, versandt, gesendet, versand, 发送")
    private static let otherMessageWords = ConsentHeader.list(
        "last, latest, first, prev, prior, next, reminder, letzt, zuletzt, erst")
}
