// Counts each playbook's actions that the sender has not delivered, by their cause, for the campaign's card. Those that
// still wait are left out.
import SQLite

package struct UndeliveredActions: Sendable, Equatable {
    package enum Cause: String, Sendable {
        case noAddress = "no_address"
        /// The customer has opted out since the action was decided.
        case consent
        /// The receiver refused it, or it lacks a value that the body needs.
        case refused
        case inDoubt = "in_doubt"
        case expired
    }

    package let playbook: String
    package let cause: Cause
    package let count: Int64
}

extension DeliveryQueue {
    /// Earlier releases ignore these tables, so they need no new format. An action stays in `undelivered_now` for as long
    /// as it can be retried.
    static let undeliveredSchema = """
        CREATE TABLE IF NOT EXISTS undelivered (playbook, cause, count, PRIMARY KEY (playbook, cause)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS undelivered_now (number INTEGER PRIMARY KEY, cause);
        """

    package func undeliveredActions() throws(DatabaseFailure) -> [UndeliveredActions] {
        try rows("SELECT playbook, cause, count FROM undelivered WHERE count > 0 ORDER BY 1, 2") { row in
            UndeliveredActions(
                playbook: row.text(0), cause: .init(rawValue: row.text(1)) ?? .refused, count: row.number(2))
        }
    }
}

extension Database {
    /// Does nothing unless the message is an action.
    func countUndelivered(_ number: Int64, as cause: UndeliveredActions.Cause) throws(DatabaseFailure) {
        try run(
            """
            INSERT INTO undelivered SELECT playbook, ?, 1 FROM actions WHERE number = ?
            ON CONFLICT (playbook, cause) DO UPDATE SET count = count + 1
            """, .text(cause.rawValue), .number(number))
        try run(
            "REPLACE INTO undelivered_now SELECT number, ? FROM actions WHERE number = ?", .text(cause.rawValue),
            .number(number))
    }

    /// Takes back the count of an action that is queued again.
    func uncountUndelivered(_ number: Int64) throws(DatabaseFailure) {
        try run(
            """
            UPDATE undelivered SET count = count - 1 WHERE (playbook, cause) IN
                (SELECT playbook, cause FROM undelivered_now JOIN actions USING (number) WHERE number = ?)
            """, .number(number))
        try run("DELETE FROM undelivered_now WHERE number = ?", .number(number))
    }
}
