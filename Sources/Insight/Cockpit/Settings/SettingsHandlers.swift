// HTTP handlers for an owner's settings, and the port through which `rfmd serve` changes them (docs/cockpit/settings.md).
import Glibc
import HTTPServer
import Model
import Reporting

/// Each change returns once all services have applied it. No result or error holds a secret or the body of a response.
package protocol ShopSettings: Sendable {
    /// Writes the connections, the limits and the time of the last backup.
    func write(to json: JSONWriter)
    /// `fields` holds the address and the secrets. Returns the id of the new connection.
    func connect(_ kind: String, _ fields: [String: String]) throws(Problem) -> String
    func replaceSecrets(of id: String, _ fields: [String: String]) throws(Problem)
    func test(_ id: String) throws(Problem)
    /// Nil removes the address.
    func setTestAddress(of id: String, to address: String?) throws(Problem)
    func remove(_ id: String) throws(Problem)
    /// Nil removes the limit.
    func setCap(_ cap: (times: Int, days: Int)?) throws(Problem)
    func setQuietHours(_ hours: (from: String, to: String)?) throws(Problem)
    /// Does what `rfmd resume` does, with `--silence-is-real` if `acceptsSilence` is true.
    func resume(acceptsSilence: Bool) throws(Problem)
    /// Tries to add a backup to the backup folder, and returns the newest good one there.
    func backUp() throws(Problem) -> (path: String, isNew: Bool)
}

extension RouteCall {
    func settings() throws(Problem) -> SettingsHandlers {
        guard let settings = cockpit.options.settings else {
            throw Problem(code: .turnedOff, "only 'rfmd serve' lets the cockpit change its settings")
        }
        return SettingsHandlers(call: self, settings: settings)
    }
}

struct SettingsHandlers {
    let call: RouteCall
    let settings: any ShopSettings

    func show() -> HTTPResponse { call.cockpit.json(settings.write) }

    func connect() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        return done("connection_added", try settings.connect(form.required("kind"), fields(of: form, but: "kind")))
    }

    func replaceSecrets() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        let id = try form.required("id")
        try settings.replaceSecrets(of: id, fields(of: form, but: "id"))
        return done("secret_replaced", id)
    }

    func test() throws(Problem) -> HTTPResponse {
        try settings.test(Form(call.request).required("id"))
        return HTTPResponse(204, "")
    }

    func setTestAddress() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        let (id, address) = (try form.required("id"), (form.fields["test_to"] ?? "").withoutPadding)
        // Some APIs take a list, but a test has one recipient.
        guard address.utf8.count <= Limits.portraitTextBytes, !address.contains(/[,;\p{Cc}]|@.*@/) else {
            throw Problem(code: .invalid, "expected one address or number", field: "test_to")
        }
        try settings.setTestAddress(of: id, to: address.isEmpty ? nil : address)
        return done("test_address_changed", id)
    }

    func remove() throws(Problem) -> HTTPResponse {
        let id = try Form(call.request).required("id")
        try settings.remove(id)
        return done("connection_removed", id)
    }

    func setCap() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        func number(_ name: String) throws(Problem) -> Int {
            if let number = UInt16(try form.required(name)) { return Int(number) }
            throw Problem(code: .invalid, "expected a whole number", field: name)
        }
        let cap = form.fields.isEmpty ? nil : (times: try number("times"), days: try number("days"))
        try settings.setCap(cap)
        return done("cap_changed", cap.map { "\($0.times) in \($0.days)d" } ?? "none")
    }

    func setQuietHours() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        func time(_ name: String) throws(Problem) -> String {
            if case let text = try form.required(name), text.wholeMatch(of: /[0-9]{2}:[0-9]{2}/) != nil { return text }
            throw Problem(code: .invalid, "expected a time of day, such as 21:00", field: name)
        }
        let hours = form.fields.isEmpty ? nil : (from: try time("from"), to: try time("to"))
        try settings.setQuietHours(hours)
        return done("quiet_hours_changed", hours.map { "\($0.from)-\($0.to)" } ?? "none")
    }

    func resume() throws(Problem) -> HTTPResponse {
        let acceptsSilence = try Form(call.request).fields["silence_is_real"] == "true"
        try settings.resume(acceptsSilence: acceptsSilence)
        return done(acceptsSilence ? "silence_accepted" : "actions_resumed", "")
    }

    /// The last nightly backup would lack the day's work, which on the first day is the whole shop. But an owner
    /// needs it most when no new backup can be made.
    func downloadBackup() throws(Problem) -> HTTPResponse {
        let (path, isNew) = try settings.backUp()
        guard let file = OpenFile(path) else { throw Problem(code: .failed, "the backup's file cannot be opened") }
        let name = String(path.split(separator: "/").last ?? "")
        call.log("backup_downloaded", name)
        let headers = [
            ("Content-Disposition", "attachment; filename=\"\(name)\""), ("Cache-Control", "no-store"),
            ("Rfmd-Backup", isNew ? "new" : "earlier"),
        ]
        return HTTPResponse(200, .parts(file.nextPart), type: "application/octet-stream", headers: headers)
    }

    /// The user's own password goes no further.
    private func fields(of form: Form, but name: String) -> [String: String] {
        form.fields.filter { $0.key != name && $0.key != "password" }
    }

    private func done(_ action: String, _ subject: String) -> HTTPResponse {
        call.log(action, subject)
        return show()
    }
}

/// A download stays whole even if the rotation deletes its file meanwhile.
private final class OpenFile: Sendable {
    private let descriptor: Int32

    init?(_ path: String) {
        let descriptor = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
        if descriptor < 0 { return nil }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    @Sendable func nextPart() -> HTTPResponse.Part {
        var block = [UInt8](repeating: 0, count: 1 << 18)
        let count = read(descriptor, &block, block.count)
        return count > 0 ? .bytes(Array(block[..<count])) : count == 0 ? .end : .aborted
    }
}
