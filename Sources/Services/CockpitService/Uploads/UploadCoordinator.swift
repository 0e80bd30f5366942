// Takes a shop's one open upload from its first byte to its deletion, and logs who has sent it (docs/orders/files.md).
import Cockpit
import Folders
import History
import Model
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

final class UploadCoordinator: UploadService {
    /// An upload, and what only the server knows of it.
    private struct Job {
        var upload: Upload
        /// When a manager or the import last moved it on, in monotonic ms.
        var changedAt = TrustedClock.monotonic()
        var running: UploadImport?
        var result: UploadImport.Result?
        /// Whether the running import is to be repeated if its tables have remembered answers.
        var wantsRememberedAnswers = false
        /// The first reading's digest of the headers. Next week's first reading has no answers either, whereas an answer
        /// such as a sheet's name can change the digest.
        var layout: String?
        /// The configuration with which the latest reading began.
        var configuration = ConfigurationFiles()
        /// It exists once the upload is confirmed.
        var record: UploadRecord?
    }

    private let job = Mutex<Job?>(nil)
    private let folder: UploadFolder
    private let store: UploadStore
    /// Nil unless `rfmd serve` runs this cockpit, because nobody else would carry out a request.
    private let undoPoint: UndoPoint?
    private let configPath: String
    /// The configuration that the cockpit has accepted last.
    let accepted: Mutex<ConfigurationFiles>
    /// The folder of the embedded log, or nil on Kafka.
    private let dataPath: String?
    private let logger: Logger
    private let clock: TrustedClock

    /// What an order adds to the data folder at most, in bytes (docs/development/performance.md).
    private static let bytesPerOrder = 2_048
    private static let stoppedAdvice = "the import was ended, perhaps for its memory or time: rfmd's log has the reason"
    private static let uploadOpen = UploadFailure(.uploadOpen, "another upload is open: confirm or cancel it first")
    private static let repeatAdvice = "the sending broke off. Upload the same files again: no order is counted twice"

    init(_ settings: Settings, _ logger: Logger, isServed: Bool = false) {
        undoPoint = isServed ? UndoPoint(settings) : nil
        (folder, store) = (UploadFolder(settings.cockpit), UploadStore(in: settings.cockpit.folder.value))
        (configPath, dataPath, self.logger) = (settings.file, settings.data?.value, logger)
        clock = TrustedClock(settings)
        accepted = Mutex(settings.files)
    }

    // MARK: Requests

    var current: Upload? { job.withLock { $0?.upload } }
    var records: [UploadRecord] { withStore { () throws(DatabaseFailure) in try store.all() } ?? [] }
    var undoable: UndoableImport? { undoPoint?.latest }

    func undo(_ id: String, author: String?) throws(UploadFailure) {
        guard let undoPoint else { throw UploadFailure(.stale, UndoPoint.absence) }
        try job.withLock { job throws(UploadFailure) in
            if job?.upload.state.isFinal == false { throw Self.uploadOpen }
            do throws(TextFailure) { try undoPoint.requestUndo(of: id, by: author ?? Logger.namelessPerson) } catch {
                throw UploadFailure(.stale, error.text)
            }
            job = nil
        }
    }

    func create(_ given: [Upload.File], author: String?) throws(UploadFailure) -> Upload {
        var files: [Upload.File] = []
        for var file in given {
            file.name = UploadFolder.safeName(file.name, among: files.map(\.name))
            files.append(file)
        }
        let upload = Upload(id: "\(Digest.random())", author: author, time: clock.now(), files: files)
        try job.withLock { job throws(UploadFailure) in
            if job?.upload.state.isFinal == false { throw Self.uploadOpen }
            if undoPoint?.requester != nil { throw UploadFailure(.stale, "the latest import is being taken back") }
            do throws(UploadFailure) { try folder.create(upload.files) } catch {
                folder.delete()
                throw error
            }
            job = Job(upload: upload)
        }
        return upload
    }

    func write(_ bytes: [UInt8], to id: String, file index: Int, at offset: Int) throws(UploadFailure) -> Upload {
        try change(id, from: [.receiving]) { job throws(UploadFailure) in
            guard let file = job.upload.files.dropFirst(index).first, offset <= file.received else {
                throw UploadFailure(.stale, "a piece must begin within the bytes that its file has received")
            }
            guard offset + bytes.count <= file.size else {
                throw UploadFailure(.tooLarge, "'\(file.name)' was announced with \(file.size) bytes")
            }
            try folder.write(bytes, to: file.name, at: offset)
            job.upload.files[index].received = max(file.received, offset + bytes.count)
        }
    }

    func read(_ id: String, answers: [String]?, asksAboutConflicts: Bool) throws(UploadFailure) -> Upload {
        try change(id, from: [.receiving, .asking, .ready]) { job throws(UploadFailure) in
            if let file = job.upload.files.first(where: { $0.received < $0.size }) {
                throw UploadFailure(.stale, "'\(file.name)' has not been received in full")
            }
            if answers?.starts(with: job.upload.answers) != true { job.upload.hasRememberedAnswers = false }
            job.upload.asksAboutConflicts = asksAboutConflicts
            let hasMapping = job.upload.files.contains { ImportMappings.isMapping($0.name) }
            (job.upload.answers, job.wantsRememberedAnswers) = (answers ?? [], answers == nil && !hasMapping)
            startReading(&job)
        }
    }

    func confirm(_ id: String, reading: Int, author: String?) throws(UploadFailure) -> Upload {
        try change(id, from: [.ready, .sending, .sent]) { job throws(UploadFailure) in
            guard reading == job.upload.reading, let result = job.result else {
                throw UploadFailure(.stale, "the files have been read again: check the new reading")
            }
            if job.upload.state != .ready { return }
            guard job.configuration == accepted.withLock({ $0 }) else {
                startReading(&job)
                throw UploadFailure(.stale, "the configuration has changed: check the new reading")
            }
            if let dataPath { try UploadFolder.requireSpace(for: result.orders * Self.bytesPerOrder, at: dataPath) }
            let names = job.upload.files.map(\.name)
            job.record = UploadRecord(id: id, time: clock.now(), author: author, files: names)
            (job.upload.state, job.upload.failure) = (.sending, nil)
            saveRecord(of: job)
            let (new, changed, known) = result.counts
            logger.notice(
                .uploadConfirmed, "upload confirmed",
                [("person", author ?? Logger.namelessPerson)] + Self.fields(job.upload)
                    + [("new", "\(new)"), ("changed", "\(changed)"), ("known", "\(known)")])
            startImport(&job)
        }
    }

    func cancel(_ id: String) throws(UploadFailure) -> Upload {
        try change(id, from: [.receiving, .reading, .asking, .ready, .cancelled]) { job in end(&job, as: .cancelled) }
    }

    private func change(_ id: String, from states: [Upload.State], _ body: (inout Job) throws(UploadFailure) -> Void)
        throws(UploadFailure) -> Upload
    {
        try job.withLock { stored throws(UploadFailure) in
            guard var job = stored, job.upload.id == id else { throw .unknownUpload }
            guard states.contains(job.upload.state) else {
                throw UploadFailure(.stale, "this is not possible in the upload's state '\(job.upload.state)'")
            }
            defer { stored = job }
            try body(&job)
            job.changedAt = TrustedClock.monotonic()
            return job.upload
        }
    }

    // MARK: The import

    private func startReading(_ job: inout Job) {
        // The failure of a refused sending stays, because some of its orders may have been saved.
        (job.upload.state, job.upload.result, job.result) = (.reading, nil, nil)
        job.upload.reading += 1
        job.configuration = accepted.withLock { $0 }
        startImport(&job)
    }

    private func startImport(_ job: inout Job) {
        let running: UploadImport
        do { running = try UploadImport(job.upload, in: folder, configPath: configPath, job.configuration) } catch {
            return endWithoutResult(&job, reason: error.text)
        }
        job.running = running
        SystemThread.detached("upload") { [self] in
            /// Does nothing once the upload has been cancelled.
            func update(_ body: (inout Job) -> Void) {
                self.job.withLock { stored in
                    guard var job = stored, job.running === running else { return }
                    body(&job)
                    stored = job
                }
            }
            do throws(TextFailure) {
                let result = try running.waitForResult { line in update { $0.upload.progress = line } }
                update { finishImport(&$0, with: result) }
            } catch { update { endWithoutResult(&$0, reason: error.text) } }
        }
    }

    private func finishImport(_ job: inout Job, with result: UploadImport.Result) {
        (job.running, job.upload.progress, job.changedAt) = (nil, nil, TrustedClock.monotonic())
        job.layout = job.layout ?? result.layout
        let (records, layout) = (self.records, job.layout)
        job.upload.hasKnownLayout = result.hasKnownLayout || records.contains { $0.isSent && $0.layout == layout }
        if exchange(&job.wantsRememberedAnswers, with: false),
            let earlier = store.rememberedReading(of: layout, among: records),
            !earlier.answers.isEmpty
        {
            job.upload.answers = earlier.answers(for: job.upload.files.map(\.name))
            job.upload.hasRememberedAnswers = true
            // The files may have shown the same by themselves, as they usually do for the format of numbers.
            if !job.upload.answers.allSatisfy(result.answersToRemember.contains) { return startImport(&job) }
        }
        if job.upload.state == .sending, let refusal = result.refusal {
            // The files were read before, so the cause lies elsewhere and may pass, as when the intake is behind.
            (job.upload.state, job.upload.failure) = (.ready, UploadFailure(.incomplete, refusal))
            return
        }
        (job.upload.result, job.result) = (result.json, result)
        switch (job.upload.state, result.refusal) {
        case (.sending, _):
            job.record?.isSent = true
            saveRecord(of: job)
            end(&job, as: .sent)
        case (_, nil): job.upload.state = .ready
        case (_, _?) where result.hasQuestions || !job.upload.answers.isEmpty: job.upload.state = .asking
        // The refusal may quote cells, so it is not logged.
        case (_, let refusal?): end(&job, as: .failed, UploadFailure(.refused, refusal))
        }
    }

    /// Only the log gets the reason, which may quote the configuration.
    private func endWithoutResult(_ job: inout Job, reason: String) {
        let failure =
            job.upload.state == .sending
            ? UploadFailure(.incomplete, Self.repeatAdvice)
            : UploadFailure(.stopped, Self.stoppedAdvice)
        job.running = nil
        end(&job, as: .failed, failure, reason: reason)
    }

    // MARK: The end

    /// Ends an upload that has been idle for too long, and later forgets it, because its report quotes the files.
    /// `now` is in monotonic ms.
    func expire(now: Int64) {
        job.withLock { stored in
            guard var job = stored, job.running == nil,
                now - job.changedAt >= Int64(Limits.uploadIdleSeconds) * 1_000
            else { return }
            let hasEnded = job.upload.state.isFinal
            job.upload.result = nil
            let failure =
                job.record == nil
                ? UploadFailure(.expired, "nobody continued the upload: upload the files again")
                : UploadFailure(.incomplete, Self.repeatAdvice)
            end(&job, as: .failed, failure)
            stored = hasEnded ? nil : job
        }
    }

    func stop() {
        job.withLock { stored in
            if var job = stored.take() { end(&job, as: .failed, reason: "the cockpit has stopped") }
        }
    }

    private func end(_ job: inout Job, as state: Upload.State, _ failure: UploadFailure? = nil, reason: String? = nil) {
        if job.upload.state.isFinal { return }
        job.running.take()?.terminate()
        folder.delete()
        // If a sending was refused and not repeated, its failure says more than the present one.
        let reason = reason ?? job.upload.failure?.detail ?? failure?.code.rawValue
        (job.upload.state, job.upload.failure, job.upload.progress) = (state, failure, nil)
        job.changedAt = TrustedClock.monotonic()
        let cause = reason.map { [("reason", $0)] } ?? []
        logger.notice(.uploadEnded, "upload ended", Self.fields(job.upload) + [("state", state.rawValue)] + cause)
    }

    // MARK: The record

    private static func fields(_ upload: Upload) -> [(String, String)] {
        [
            ("uploaded_by", upload.author ?? Logger.namelessPerson),
            ("files", upload.files.map(\.name).joined(separator: ", ")),
        ]
    }

    private func saveRecord(of job: Job) {
        guard var record = job.record, let result = job.result else { return }
        (record.new, record.changed, record.known) = result.counts
        (record.layout, record.answers) = (job.layout ?? "", result.answersToRemember)
        record.doubtsAmount = result.doubtsAmount
        record.optOuts = result.optOuts.map { Int64($0) }
        withStore { () throws(DatabaseFailure) in try store.save(record) }
    }

    /// Orders can be uploaded without the store, so its failure is only logged.
    @discardableResult
    private func withStore<Value>(_ body: () throws(DatabaseFailure) -> Value) -> Value? {
        do { return try body() } catch {
            logger.warning(.uploadNotRecorded, "uploads and their answers are not remembered", [("reason", error.text)])
            return nil
        }
    }
}

extension UploadRecord {
    /// An answer about a table names its file, and next week's file may have another date in its name.
    fileprivate func answers(for newFiles: [String]) -> [String] {
        func byPattern(_ names: [String]) -> [String: [String]] {
            Dictionary(grouping: names.map { $0.lowercased() }) { $0.filter { !$0.isNumber } }
        }
        let successors = byPattern(newFiles)
        var answers = answers
        for (pattern, old) in byPattern(files) {
            guard let new = successors[pattern], old.count == 1, new.count == 1 else { continue }
            answers = answers.map {
                $0.hasPrefix("table=") ? $0.lowercased().replacing("\(old[0])=", with: "\(new[0])=") : $0
            }
        }
        return answers
    }
}
