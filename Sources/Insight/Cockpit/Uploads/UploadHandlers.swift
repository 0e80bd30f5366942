// HTTP handlers for uploads. They check a request's form and its limits, and never look into a file.
import HTTPServer
import History
import Intake
import Model
import Reporting

extension RouteCall {
    /// Throws if uploads are turned off.
    func uploads() throws(Problem) -> UploadHandlers {
        guard let service = cockpit.options.uploads else {
            let advice = "set 'cockpit.uploads: true', check that cockpit.folder is writable, and restart rfmd"
            throw Problem(409, "uploads are turned off", advice)
        }
        return UploadHandlers(service: service, call: self)
    }
}

struct UploadHandlers {
    let service: any UploadService
    let call: RouteCall

    private static let listedRecords = 20

    func list() -> HTTPResponse {
        let (undoable, current, records) = (service.undoable, service.current, service.records)
        return call.cockpit.json { json in
            json.object("limits") {
                json.number("bytes", Int64(Limits.uploadBytes))
                json.number("unpacked_bytes", Int64(Limits.uploadUnpackedBytes))
                json.number("files", Int64(Limits.uploadFiles))
                json.number("piece_bytes", Int64(HTTPServer.maxBodyBytes))
            }
            if let current { json.object("current") { current.write(to: json) } } else { json.string("current", nil) }
            if let undoable { json.object("undo") { undoable.write(to: json) } } else { json.string("undo", nil) }
            json.objects("latest", records.prefix(Self.listedRecords)) { record in
                let isSending = record.id == current?.id && current?.state == .sending
                let state: Upload.State = record.isSent ? .sent : isSending ? .sending : .failed
                json.timestamp("time", record.time)
                json.string("author", record.author)
                json.strings("files", record.files)
                json.string("state", state.rawValue)
                json.number("new", record.new)
                json.number("changed", record.changed)
                json.number("known", record.known)
                json.bool("doubts_amount", record.doubtsAmount)
                if let people = record.optOuts { json.number("opt_outs", people) }
            }
        }
    }

    func create() throws(Problem) -> HTTPResponse {
        let files: [Upload.File] = try array("files", like: #"{"files":[{"name":"orders.csv","size":1234}]}"#) { file in
            guard let name = file.string("name"), let size = file.member("size")?.integer, size >= 0 else { return nil }
            return Upload.File(name: name, size: size)
        }
        return try respond { () throws(UploadFailure) in
            guard 1...Limits.uploadFiles ~= files.count else {
                throw UploadFailure(.tooManyFiles, "an upload has 1 to \(Limits.uploadFiles) files")
            }
            guard files.reduce(0, { $0 + Int128($1.size) }) <= Int128(Limits.uploadBytes) else {
                let advice = "export a shorter period, compress the files, or use 'rfmd import --send'"
                throw UploadFailure(.tooLarge, "an upload may have \(Limits.uploadBytes >> 20) MiB: \(advice)")
            }
            return try service.create(files, author: call.principal.name)
        }
    }

    func get() throws(Problem) -> HTTPResponse {
        try respond { () throws(UploadFailure) in
            guard let upload = service.current, upload.id == call.id else { throw .unknownUpload }
            return upload
        }
    }

    func write() throws(Problem) -> HTTPResponse {
        let (file, offset) = (try number("file"), try number("offset"))
        return try respond { () throws(UploadFailure) in
            try service.write(call.request.body, to: call.id, file: file, at: offset)
        }
    }

    func read() throws(Problem) -> HTTPResponse {
        let conflicts = call.request.parameters["conflicts"] ?? "warn"
        guard ["ask", "warn"].contains(conflicts) else {
            throw .invalidParameter("conflicts", conflicts, "expected ask or warn")
        }
        // Each answer becomes an argument of a process, which cannot hold a NUL.
        let answers: [String]? =
            call.request.body.isEmpty
            ? nil
            : try array("answers", like: #"{"answers":["amount=Total"]}"#) {
                $0.bytes.contains(0) || !$0.bytes.contains(UInt8(ascii: "=")) ? nil : $0.text
            }
        return try respond { () throws(UploadFailure) in
            guard call.request.body.count <= Limits.uploadAnswerBytes else {
                throw UploadFailure(.tooLarge, "the answers may have \(Limits.uploadAnswerBytes >> 10) KiB")
            }
            return try service.read(call.id, answers: answers, asksAboutConflicts: conflicts == "ask")
        }
    }

    func confirm() throws(Problem) -> HTTPResponse {
        let reading = try number("reading")
        return try respond { () throws(UploadFailure) in
            try service.confirm(call.id, reading: reading, author: call.principal.name)
        }
    }

    func cancel() throws(Problem) -> HTTPResponse {
        try respond { () throws(UploadFailure) in try service.cancel(call.id) }
    }

    func undo() throws(Problem) -> HTTPResponse {
        do { try service.undo(call.id, author: call.principal.name) } catch { throw problem(error) }
        return list()
    }

    private func respond(_ action: () throws(UploadFailure) -> Upload) throws(Problem) -> HTTPResponse {
        do { return call.cockpit.json(try action().write) } catch { throw problem(error) }
    }

    private func problem(_ error: UploadFailure) -> Problem {
        let statuses: [UploadFailure.Code: UInt32] = [
            .unknownUpload: 404, .tooLarge: 413, .tooManyFiles: 422, .diskFull: 507,
        ]
        let code = error.code
        return Problem(
            statuses[code] ?? 409, "the upload cannot proceed", error.detail,
            extraMembers: { $0.string("code", code.rawValue) })
    }

    private func number(_ name: String) throws(Problem) -> Int {
        let text = call.request.parameters[name] ?? ""
        guard let number = UInt32(text) else { throw .invalidParameter(name, text, "expected a whole number") }
        return Int(number)
    }

    /// Returns the elements of an array in the request's body. `element` returns nil for an invalid one.
    private func array<Element>(
        _ name: StaticString, like example: String, _ element: (Node) -> Element?
    ) throws(Problem) -> [Element] {
        let elements = Document.reading(call.request.body) { root -> [Element?]? in
            root.member(name).flatMap { $0.isArray ? $0.children.map(element) : nil }
        }
        guard case let elements?? = elements, elements.allSatisfy({ $0 != nil }) else {
            throw Problem(400, "invalid request", "expected a body such as \(example)")
        }
        return elements.compactMap(\.self)
    }
}

extension UndoableImport {
    fileprivate func write(to json: JSONWriter) {
        json.string("id", id)
        json.strings("files", files)
        json.timestamp("time", time)
        json.timestamp("until", until)
        json.bool("running", isRunning)
        json.string("problem", problem)
    }
}

extension Upload {
    fileprivate func write(to json: JSONWriter) {
        json.string("id", id)
        json.string("state", state.rawValue)
        json.string("author", author)
        json.timestamp("time", time)
        json.objects("files", files) { file in
            json.string("name", file.name)
            json.number("size", Int64(file.size))
            json.number("received", Int64(file.received))
        }
        json.number("reading", Int64(reading))
        json.strings("answers", answers)
        json.bool("remembered", hasRememberedAnswers)
        json.bool("known_layout", hasKnownLayout)
        json.raw("progress", progress ?? Array("null".utf8))
        json.raw("result", result ?? Array("null".utf8))
        guard let failure else { return json.string("problem", nil) }
        json.object("problem") {
            json.string("code", failure.code.rawValue)
            json.string("detail", failure.detail)
        }
    }
}
