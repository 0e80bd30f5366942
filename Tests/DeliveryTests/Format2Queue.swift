// Writes a queue as releases 0.3.0 and 0.4.0 did.
import Foundation
import History
import Model
import TestSupport

enum Format2Queue {
    /// The queue has delivered the action of trial t1. The action of trial t2 and a tier change are waiting.
    @discardableResult
    static func write(_ name: String, in folder: TemporaryFolder, expiresAt: Int64) throws -> String {
        let (path, time) = (folder.url("\(name).db").path, #""time":"2026-01-01T00:00:00Z""#)
        let action = """
            {"id":"2","type":"rfm.action.due.v1",\(time),"data":{"customer_id":"c2","playbook":"win_back","arm":"coupon",\
            "trial":"t2","phase":"0a1b2c3d","expires_at":"\(CivilTime.text(expiresAt))"}}
            """
        let change = #"{"id":"3","type":"rfm.tier.changed.v1",\#(time),"data":{"customer_id":"c3"}}"#
        try Database(path).execute(
            """
            PRAGMA journal_mode = WAL;
            CREATE TABLE messages (number INTEGER PRIMARY KEY AUTOINCREMENT, customer_hash INTEGER, state INTEGER,
                due INTEGER, attempts INTEGER, queued_at INTEGER, sends_event INTEGER, updates_profile INTEGER, reason TEXT,
                id TEXT, type TEXT, customer TEXT, body BLOB);
            CREATE INDEX new ON messages (number) WHERE state = -1;
            CREATE INDEX customers ON messages (customer_hash) WHERE state >= 0 AND state < 3;
            CREATE INDEX ready ON messages (due) WHERE state = 0;
            CREATE INDEX open ON messages (number) WHERE state < 3;
            CREATE INDEX set_aside ON messages (number) WHERE state > 1;
            CREATE TABLE offsets (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
            CREATE TABLE synced_offsets (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
            CREATE TABLE counts (read, skipped, waiting, sending, done, refused, in_doubt, discarded, lost, expired DEFAULT 0,
                withdrawn DEFAULT 0);
            CREATE TABLE facts (name TEXT PRIMARY KEY, value INTEGER) WITHOUT ROWID;
            CREATE TABLE actions (number INTEGER PRIMARY KEY, trial TEXT UNIQUE, playbook TEXT, phase TEXT, arm TEXT,
                expires_at INTEGER, requests INTEGER);
            CREATE INDEX expiry ON actions (expires_at);
            CREATE TABLE delivered (playbook TEXT, phase TEXT, arm TEXT, count INTEGER, PRIMARY KEY (playbook, phase, arm))
                WITHOUT ROWID;
            INSERT INTO messages VALUES (2, 2, -1, 0, 0, 1, 1, 0, NULL, '2', 'rfm.action.due.v1', 'c2', '\(action)'),
                (3, 3, -1, 0, 0, 1, 1, 0, NULL, '3', 'rfm.tier.changed.v1', 'c3', '\(change)');
            INSERT INTO actions VALUES (1, 't1', 'win_back', '0a1b2c3d', 'coupon', \(expiresAt), 1),
                (2, 't2', 'win_back', '0a1b2c3d', 'coupon', \(expiresAt), 0);
            INSERT INTO delivered VALUES ('win_back', '0a1b2c3d', 'coupon', 1);
            INSERT INTO counts VALUES (3, 0, 2, 0, 1, 0, 0, 0, 0, 0, 0);
            PRAGMA user_version = 2
            """)
        _ = try folder.write("", to: "\(name).db.lock")
        return path
    }
}
