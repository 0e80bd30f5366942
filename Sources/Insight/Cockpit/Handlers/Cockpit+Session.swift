// The HTTP handler that tells the page who is signed in, and which features this cockpit has.
import HTTPServer
import Reporting

extension Cockpit {
    /// Responds with the user's name and permissions. In the API, `look` means to view, `tick` to mark a customer's
    /// follow-up as done, and `people` that there are users with passwords.
    func session(_ principal: Principal, hasUsers: Bool) -> HTTPResponse {
        json { json in
            json.string("name", principal.name)
            json.bool("can_manage", principal.canManage)
            json.bool("is_owner", principal.role >= .owner)
            json.strings("may", principal.canEdit ? ["look", "tick", "export"] : ["look"])
            json.bool("editing", options.editor != nil)
            json.bool("uploads", options.uploads != nil)
            json.bool("rights", options.rights != nil)
            if let within = options.rights?.erasureTime { json.number("erasure_seconds", within / 1_000) }
            json.bool("settings", options.settings != nil)
            json.bool("people", hasUsers)
            json.bool("ticks", followUpStore != nil)
            json.bool("history", history != nil)
            json.bool("segments", options.segments != nil)
            options.source.write(to: json)
            if !options.describesCluster { json.bool("embedded", true) }
            options.commands?.write(to: json)
        }
    }
}
