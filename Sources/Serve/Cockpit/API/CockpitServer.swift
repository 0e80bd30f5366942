// The entry points of the cockpit's two listeners. TCP clients need a session to read data. Local users who may open
// the Unix socket have full access.
import HTTPServer
import Intake

package struct CockpitServer: Sendable {
    private let cockpit: Cockpit
    let gate: Authenticator
    private let people: UserStore

    package init(_ cockpit: Cockpit, _ gate: Authenticator, _ people: UserStore) {
        (self.cockpit, self.gate, self.people) = (cockpit, gate, people)
    }

    /// Handles a request that arrived over TCP.
    package func answer(_ question: HTTPRequest) -> HTTPResponse {
        if let refusal = gate.refusal(question) { return refusal.answer }
        return cockpit.dispatch(question, over: .tcp(self))
    }

    /// Whether any user can sign in with a name and password.
    var hasUsers: Bool { !people.isEmpty }

    func signIn(_ question: HTTPRequest) -> HTTPResponse {
        guard let (name, password) = CockpitServer.credentials(question), let password else {
            return Problem(400, "name and password are required", "{\"name\": \"…\", \"password\": \"…\"}").answer
        }
        switch people.signIn(name, password: password) {
        case .welcome(let visitor):
            return HTTPResponse(204, "", headers: [("Set-Cookie", gate.begin(visitor, question))])
        case .wrong: return Problem(401, "wrong name or password") { $0.flag("people", true) }.answer
        case .wait(let seconds):
            return Problem(429, "too many wrong passwords", "try again in \(seconds) s") {
                $0.number("wait_seconds", seconds)
            }.answer
        }
    }

    private static func credentials(_ question: HTTPRequest) -> (name: String, password: String?)? {
        let document = Document()
        return question.body.withUnsafeBytes { bytes in
            guard let root = document.read(bytes), let name = root.text("name") else { return nil }
            return (name, root.text("password"))
        }
    }

    // MARK: Unix socket

    /// Handles a request that arrived on the Unix socket. `address` is the base URL that browsers use.
    package func answerLocally(_ question: HTTPRequest, address: String) -> HTTPResponse {
        cockpit.dispatch(question, over: .socket(self, address: address))
    }

    func listUsers() -> HTTPResponse {
        let lines = people.all.map { "\($0.name ?? "")\t\($0.mayWork ? "work" : "look")\n" }
        return HTTPResponse(200, lines.joined())
    }

    /// Creates a user or changes their password. A request without a password removes the user.
    func changeUser(_ question: HTTPRequest) -> HTTPResponse {
        guard let (name, password) = CockpitServer.credentials(question) else {
            return HTTPResponse(400, "a user name is required\n")
        }
        do throws(UserStore.Failure) {
            if let password {
                try people.set(name, password: password, mayWork: question.parameters["may"] != "look")
            } else {
                try people.remove(name)
            }
        } catch { return HTTPResponse(422, "\(error.text)\n") }
        gate.endAll(of: name)
        return HTTPResponse(200, "")
    }
}
