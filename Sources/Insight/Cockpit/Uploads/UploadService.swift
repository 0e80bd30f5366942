// An upload of order files, and the port through which the cockpit has it stored, read and sent (docs/orders/files.md).
import History

package protocol UploadService: Sendable {
    /// The open upload, or one that has recently ended. A shop has only one at a time.
    var current: Upload? { get }
    /// The confirmed uploads, newest first.
    var records: [UploadRecord] { get }
    var undoable: UndoableImport? { get }

    func create(_ files: [Upload.File], author: String?) throws(UploadFailure) -> Upload
    func write(_ bytes: [UInt8], to id: String, file: Int, at offset: Int) throws(UploadFailure) -> Upload
    /// Starts a reading, which changes nothing in the shop. If `answers` is nil, it uses the remembered ones.
    func read(_ id: String, answers: [String]?, asksAboutConflicts: Bool) throws(UploadFailure) -> Upload
    /// Starts sending the orders, unless that has already happened.
    func confirm(_ id: String, reading: Int, author: String?) throws(UploadFailure) -> Upload
    func cancel(_ id: String) throws(UploadFailure) -> Upload
    /// Starts taking back the `undoable` import with this id.
    func undo(_ id: String, author: String?) throws(UploadFailure)
}

/// The latest import or upload, while it can be taken back. The times are in ms.
package struct UndoableImport: Sendable {
    package let id: String
    package let files: [String]
    package let time: Int64
    package let until: Int64
    package var isRunning = false
    /// Why the last attempt has changed nothing, or what holds up an undo that is running.
    package var problem: String?

    package init(id: String, files: [String], time: Int64, until: Int64) {
        (self.id, self.files, self.time, self.until) = (id, files, time, until)
    }
}

package struct Upload: Sendable {
    package enum State: String, Sendable {
        case receiving, reading, asking, ready, sending, sent, failed, cancelled

        package var isFinal: Bool { self == .sent || self == .failed || self == .cancelled }
    }

    package struct File: Sendable {
        package var name: String
        package var size: Int
        package var received = 0
    }

    package let id: String
    package let author: String?
    package let time: Int64
    package var files: [File]
    package var state = State.receiving
    /// The number of the latest reading. A confirmation names the one that the manager has seen.
    package var reading = 0
    /// The answers of that reading, each as `NAME=VALUE`.
    package var answers: [String] = []
    /// Whether they begin with those of an earlier upload.
    package var hasRememberedAnswers = false
    /// Whether a conflict with earlier files is a question. Otherwise it is a warning, so that a script goes on.
    package var asksAboutConflicts = false
    /// Whether rfmd knows this export, or an upload with the same columns was sent before.
    package var hasKnownLayout = false
    /// The latest line of progress that `rfmd import --json` has printed, and its result.
    package var progress: [UInt8]?
    package var result: [UInt8]?
    package var failure: UploadFailure?

    package init(id: String, author: String?, time: Int64, files: [File]) {
        (self.id, self.author, self.time, self.files) = (id, author, time, files)
    }
}

/// Why a request was refused, or why an upload has failed.
package struct UploadFailure: Error, Sendable {
    /// The raw values are part of the API.
    package enum Code: String, Sendable {
        case tooLarge = "too_large"
        case tooManyFiles = "too_many_files"
        case diskFull = "disk_full"
        case uploadOpen = "upload_open"
        case unknownUpload = "unknown_upload"
        /// The request does not suit the upload's state.
        case stale
        /// The importer cannot use the files.
        case refused
        /// The reading ended without a result.
        case stopped
        /// Some of the orders may have been sent.
        case incomplete
        case expired
    }

    package let code: Code
    package let detail: String

    package init(_ code: Code, _ detail: String) { (self.code, self.detail) = (code, detail) }

    package static let unknownUpload = UploadFailure(
        .unknownUpload, "this upload has ended, or rfmd has restarted: upload the files again")
}
