// The question with which a pull has stopped, and its answer. They are a file beside the pull's own, because the person
// answers in another process. Answering renames that file, and the answer applies until the next reread has ended.
import Config
import Disk
import Glibc
import Model
import Pull
import Settings

package struct PullQuestion {
    private let stem: String
    private var openPath: String { "\(stem).question" }

    package init(_ plan: PullPlan) { stem = plan.fileStem }

    // MARK: For the person

    /// Returns nil unless the pull is waiting for an answer.
    package func read() -> PullFailure? {
        guard let bytes = try? SettingsLoader.contents(of: openPath) else { return nil }
        return PullFailure(spelt: String(decoding: bytes, as: UTF8.self))
    }

    package func give(_ answer: PullAnswer) throws(TextFailure) {
        if FileReplacement.rename(openPath, to: path(of: answer)) { return }
        throw TextFailure(text: "cannot rename \(openPath): \(String(cString: strerror(errno)))")
    }

    // MARK: For the poller

    var isOpen: Bool { access(openPath, F_OK) == 0 }

    var answers: [PullAnswer] { PullAnswer.allCases.filter { access(path(of: $0), F_OK) == 0 } }

    /// Returns false if the file cannot be written.
    func ask(_ question: PullFailure) -> Bool {
        FileReplacement.write(Array(question.spelling.utf8), to: openPath, via: "\(openPath).tmp", mode: 0o600) == nil
    }

    func withdraw() { unlink(openPath) }

    func forgetAnswers() { for answer in PullAnswer.allCases { unlink(path(of: answer)) } }

    private func path(of answer: PullAnswer) -> String { "\(stem).\(answer.rawValue)" }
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
