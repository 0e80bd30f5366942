// The question with which a pull has stopped, and its answer. They are a file beside the pull's own, because the person
// answers in another process. Answering renames that file, and the answer applies until the next reread has ended.
import Config
import Disk
import Glibc
import Model
import Pull
import Settings

package struct PullQuestion {
    /// Each state is a file's name. There is at most one open question, but earlier answers may still apply beside it.
    private enum State {
        case open
        case answered(PullAnswer)
    }

    private enum Event {
        case asked
        case answered(PullAnswer)
        /// The source is as it was, so nobody needs to answer.
        case withdrawn
        /// The reread to which the answer applies has ended.
        case expired(PullAnswer)

        /// The legal transitions. Nil stands for no file.
        var transition: (from: State?, to: State?) {
            switch self {
            case .asked: (nil, .open)
            case .answered(let answer): (.open, .answered(answer))
            case .withdrawn: (.open, nil)
            case .expired(let answer): (.answered(answer), nil)
            }
        }
    }

    private let stem: String

    package init(_ plan: PullPlan) { stem = plan.fileStem }

    // MARK: For the person

    /// Returns nil unless the pull is waiting for an answer.
    package func read() -> PullFailure? {
        guard let bytes = try? SettingsLoader.contents(of: path(of: .open)) else { return nil }
        return PullFailure(spelt: String(decoding: bytes, as: UTF8.self))
    }

    package func give(_ answer: PullAnswer) throws(TextFailure) {
        if apply(.answered(answer)) { return }
        let reason = String(cString: strerror(errno))
        throw TextFailure(text: "cannot rename \(path(of: .open)): \(reason)")
    }

    // MARK: For the poller

    var isOpen: Bool { exists(.open) }

    var answers: [PullAnswer] { PullAnswer.allCases.filter { exists(.answered($0)) } }

    /// Replaces an open question. Returns false if the file cannot be written.
    func ask(_ question: PullFailure) -> Bool { apply(.asked, text: question.spelling) }

    func withdraw() { apply(.withdrawn) }

    func forgetAnswers() { for answer in PullAnswer.allCases { apply(.expired(answer)) } }

    // MARK: The files

    /// Writes, renames or deletes the file. Returns false if that fails, as it does if the event's state is not there.
    @discardableResult
    private func apply(_ event: Event, text: String = "") -> Bool {
        let (from, to) = event.transition
        guard let target = to.map(path) else { return from.map { unlink(path(of: $0)) == 0 } ?? false }
        if let from { return FileReplacement.rename(path(of: from), to: target) }
        return FileReplacement.write(Array(text.utf8), to: target, via: "\(target).tmp", mode: 0o600) == nil
    }

    private func exists(_ state: State) -> Bool { access(path(of: state), F_OK) == 0 }

    private func path(of state: State) -> String {
        switch state {
        case .open: "\(stem).question"
        case .answered(let answer): "\(stem).\(answer.rawValue)"
        }
    }
}

extension PullFailure {
    private static let section = "see 'If orders vanish or change' in docs/orders/pull.md"

    /// The form in which a question is stored: its answers, its remedy and its text, each on a line.
    var spelling: String { [answers.map(\.rawValue).joined(separator: " "), remedy, text].joined(separator: "\n") }

    init?(spelt spelling: String) {
        let lines = spelling.split(separator: "\n", maxSplits: 2).map(String.init)
        guard lines.count == 3 else { return nil }
        self.init(lines[2], remedy: lines[1])
        answers = lines[0].split(separator: " ").compactMap { PullAnswer(rawValue: String($0)) }
    }

    /// Returns the question with the orders that have raised it.
    func about(_ orders: some Sequence<PulledOrderStore.Order>) -> PullFailure {
        var question = self
        question.suspects = Dictionary(orders.prefix(HistoryGuard.sampleSize).map { ($0.id, $0.placedAt) }) { $1 }
        return question
    }

    /// The same question for a poller that lacks the file. It cannot drop vanished orders, because it does not know them.
    var withoutFile: PullFailure {
        guard answers == [.keep, .drop] else { return self }
        var question = self
        question.answers = [.keep]
        question.remedy =
            "bring them back at the source, or run 'rfmd resume --old-orders keep'; they cannot be dropped, because "
            + "this machine lacks the pull's file"
        return question
    }

    static func changed(example id: String) -> PullFailure {
        question(
            "many known orders, such as '\(id)', have become other orders, as after a relaunch or with another id column",
            remedy:
                "restore the former source or order_id; after a relaunch, delete this entry under 'pull' and add the source "
                + "again with --name (\(section)); if only their times were corrected, run 'rfmd resume --old-orders drop'",
            [.drop])
    }

    static func renamed(_ old: String, to new: String) -> PullFailure {
        question(
            "the source has changed the order ids, such as '\(old)' to '\(new)', so the orders would count twice",
            remedy: "restore the former order_id, or \(section); "
                + "if they are different orders, run 'rfmd resume --old-orders keep'", [.keep])
    }

    static func vanished(count: Int?) -> PullFailure {
        question(
            "\(count.map(String.init) ?? "many") recent orders have vanished from the shop, as after a relaunch",
            remedy: "if they were real sales, run 'rfmd resume --old-orders keep', "
                + "and otherwise 'rfmd resume --old-orders drop'", [.keep, .drop])
    }

    private static func question(_ text: String, remedy: String, _ answers: [PullAnswer]) -> PullFailure {
        var failure = PullFailure(text, remedy: remedy)
        failure.answers = answers
        return failure
    }
}
