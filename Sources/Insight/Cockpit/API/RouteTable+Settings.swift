// The routes for a customer's rights, for the users and for the settings. RouteTable.swift says how to add one.
import Reporting

extension Route {
    static let rights: [Route] = [
        Route(.post, "/v1/customer/opt-out", parameters: [], role: .editor) {
            call throws(Problem) in try call.optOut()
        },
        Route(.get, "/v1/customer/data", parameters: ["id"], role: .owner) {
            call throws(Problem) in try call.personalData()
        },
        Route(.post, "/v1/customer/erase", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.erase()
        },
    ]

    static let people: [Route] = [
        Route(.post, "/v1/join/check", parameters: [], role: .anyone) {
            call throws(Problem) in try call.people().describeLink()
        },
        Route(.post, "/v1/join", parameters: [], role: .anyone) {
            call throws(Problem) in try call.people().join()
        },
        Route(.post, "/v1/password", parameters: [], role: .viewer, needsPassword: true) {
            call throws(Problem) in try call.people().changeOwnPassword()
        },
        Route(.get, "/v1/people", parameters: [], role: .owner) {
            call throws(Problem) in try call.people().list()
        },
        Route(.post, "/v1/people/invite", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.people().invite()
        },
        Route(.post, "/v1/people/reset", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.people().reset()
        },
        Route(.post, "/v1/people/role", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.people().changeRole()
        },
        Route(.post, "/v1/people/remove", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.people().remove()
        },
    ]

    static let settings: [Route] = [
        Route(.get, "/v1/settings", parameters: [], role: .owner) {
            call throws(Problem) in try call.settings().show()
        },
        Route(.post, "/v1/settings/connect", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().connect()
        },
        Route(.post, "/v1/settings/secrets", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().replaceSecrets()
        },
        Route(.post, "/v1/settings/test", parameters: [], role: .owner) {
            call throws(Problem) in try call.settings().test()
        },
        Route(.post, "/v1/settings/test-to", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().setTestAddress()
        },
        Route(.post, "/v1/settings/disconnect", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().remove()
        },
        Route(.post, "/v1/settings/cap", parameters: [], role: .owner) {
            call throws(Problem) in try call.settings().setCap()
        },
        Route(.post, "/v1/settings/quiet-hours", parameters: [], role: .owner) {
            call throws(Problem) in try call.settings().setQuietHours()
        },
        Route(.post, "/v1/settings/resume", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().resume()
        },
        Route(.post, "/v1/settings/backup", parameters: [], role: .owner, needsPassword: true) {
            call throws(Problem) in try call.settings().downloadBackup()
        },
    ]
}
