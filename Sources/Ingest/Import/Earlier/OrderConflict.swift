// The cases in which only the user knows whether rows of the files are orders that rfmd already has.
import Guesser
import Model
import Tables

package struct OrderConflict: Sendable {
    let kind: ConflictAnswers.Kind
    let count: Int
    let example: OrderPairing.Pair
    /// What the import does without an answer.
    let assumesSame: Bool
    /// False if even a user who could be asked is only warned.
    let asks: Bool
    /// Who has the earlier order. That is a table if the files disagree with each other.
    var holder = "rfmd"

    private var finding: String {
        let (new, old) = example
        let resemblance =
            switch kind {
            case .zone: "earlier orders at another time, as after a change of the time zone or of the time column"
            case .grouping: "the sum of a customer's earlier orders of that day, in another grouping"
            case .number: "the number of an earlier order of another buyer or day"
            case .buyer: "the number, the time and the amount of another buyer's earlier order"
            case .rewritten: "the number and the buyer of an earlier order, with another day and another amount"
            case .repeated: "an earlier sale or refund without a number, although the files hardly overlap"
            case .renumbered: "an earlier order's buyer, time and amount under another number, as after a renumbering"
            }
        return "In \(count.counted("case")), the files have \(resemblance). For example, they have '\(new.id)' of "
            + "\(new.person) at \(CivilTime.text(new.time)), and \(holder) has '\(old.id)' of \(old.person) at "
            + "\(CivilTime.text(old.time))."
    }

    package var warning: String {
        let (assumed, other) = assumesSame ? ("count once", "separate") : ("both count", "same")
        let advice =
            kind == .buyer
            ? "Each order stays with its first buyer, and --earlier buyer=same moves it. If both should count"
            : "They \(assumed). If that is wrong"
        return "Warning: \(finding) \(advice), send the files with "
            + "--earlier \(kind.rawValue)=\(other). If they have been sent without it, first take them back with "
            + "'rfmd undo', or on Kafka from a backup\n"
    }

    /// Whether even a script must answer. After a renumbering, a wrong guess would change or repeat every later order.
    var stops: Bool { kind == .renumbered }

    var refusal: Refusal {
        Refusal(stops ? "\(question.text) Pass \(question.advice)" : question.text, asking: [question])
    }

    package var question: Question {
        let choices = [("same", "the files are right, and each counts once"), ("separate", "both count")].map {
            Question.Choice(name: $0.0, detail: $0.1, options: ["earlier": "\(kind.rawValue)=\($0.0)"])
        }
        var question = Question(
            option: "earlier", text: "\(finding) Are they the same?", choices: choices,
            suggestion: assumesSame ? "same" : "separate")
        question.facts = [
            "kind": kind.rawValue, "count": String(count), "order_id": example.new.id,
            "customer_id": example.new.person, "time": CivilTime.text(example.new.time),
            "earlier_customer_id": example.old.person, "earlier_time": CivilTime.text(example.old.time),
        ]
        return question
    }
}

/// The values of `--earlier`, and the conflicts that they leave open.
package struct OrderConflicts: Sendable {
    package let answers: ConflictAnswers
    package private(set) var open: [OrderConflict] = []

    /// Returns the user's answer. Without one, it notes the conflict and returns the assumption.
    mutating func isSame(
        _ kind: ConflictAnswers.Kind, _ pairs: [OrderPairing.Pair], assuming isLikely: Bool, asks: Bool = true
    ) -> Bool {
        guard let example = pairs.first else { return false }
        if answers.isSame[kind] == nil {
            open.append(
                OrderConflict(kind: kind, count: pairs.count, example: example, assumesSame: isLikely, asks: asks))
        }
        return answers.isSame[kind] ?? isLikely
    }
}
