// A small SQLite file that stores open alerts and any alert events that the brokers have not acknowledged yet. An alert
// reports an unusual change in the shop. The file is separate from the history database, because the history database
// is replaced when it is damaged.

/// An alert that has been raised and not resolved.
package struct OpenAlert: Equatable, Sendable {
    /// The alert's id. For an alert about a source, a slash and the source's topic follow.
    package var name: String
    /// When it was raised, in ms.
    package var raisedAt: Int64
    /// The ladder (segmentation) and rung (segment) that the alert is about, if any. In a regional alert, `ladder`
    /// holds the attribute name and `rung` holds its value.
    package var ladder: String?
    package var rung: String?

    package init(name: String, raisedAt: Int64, ladder: String?, rung: String?) {
        (self.name, self.raisedAt, self.ladder, self.rung) = (name, raisedAt, ladder, rung)
    }
}

/// A Kafka record announcing that an alert was raised or resolved.
package struct AlertRecord: Equatable, Sendable {
    package var key: String
    package var value: [UInt8]

    package init(key: String, value: [UInt8]) { (self.key, self.value) = (key, value) }
}

/// Only one thread may use a store.
package final class AlertStore {
    private let database: Database

    private static let schema = """
        CREATE TABLE open_alerts (name TEXT PRIMARY KEY, raised_at INTEGER NOT NULL, ladder TEXT, rung TEXT);
        CREATE TABLE outbox (number INTEGER PRIMARY KEY, key TEXT NOT NULL, value BLOB NOT NULL);
        """

    package init(_ path: String) throws(DatabaseFailure) {
        database = try Database(store: path)
        // A commit must survive a power cut, because its events are published right after it.
        try database.execute("PRAGMA synchronous = EXTRA")
        try database.checkIntegrity()
        try database.prepareSchema(AlertStore.schema, version: 1, purpose: "open alerts")
    }

    package func openAlerts() throws(DatabaseFailure) -> [OpenAlert] {
        try database.rows("SELECT name, raised_at, ladder, rung FROM open_alerts ORDER BY name") {
            OpenAlert(name: $0.text(0), raisedAt: $0.number(1), ladder: $0.nonEmptyText(2), rung: $0.nonEmptyText(3))
        }
    }

    /// Replaces the open alerts and appends to the outbox, in one transaction.
    package func save(open alerts: [OpenAlert], appending records: [AlertRecord]) throws(DatabaseFailure) {
        try database.transaction { () throws(DatabaseFailure) in
            try database.run("DELETE FROM open_alerts")
            for alert in alerts {
                try database.run(
                    "INSERT INTO open_alerts VALUES (?, ?, ?, ?)", .text(alert.name), .number(alert.raisedAt),
                    alert.ladder.map(Database.Value.text) ?? .none, alert.rung.map(Database.Value.text) ?? .none)
            }
            for record in records {
                try database.run(
                    "INSERT INTO outbox (key, value) VALUES (?, ?)", .text(record.key), .bytes(record.value))
            }
        }
    }

    /// Returns the oldest record that the brokers have not acknowledged yet.
    package func oldestUnconfirmed() throws(DatabaseFailure) -> AlertRecord? {
        try database.rows("SELECT key, value FROM outbox ORDER BY number LIMIT 1") {
            AlertRecord(key: $0.text(0), value: $0.bytes(1))
        }.first
    }

    package func confirmOldest() throws(DatabaseFailure) {
        try database.run("DELETE FROM outbox WHERE number = (SELECT min(number) FROM outbox)")
    }
}
