// The fields of a form that the page posts as a JSON object, and the errors that name one of them.
import HTTPServer
import Intake
import Model
import Reporting
import Worker

struct Form {
    /// A number is kept as its text. An empty field is left out.
    let fields: [String: String]

    init(_ request: HTTPRequest) throws(Problem) {
        let pairs = Document.reading(request.body) { root -> [(String, String)]? in
            guard root.isObject, !root.children.contains(where: \.isContainer) else { return nil }
            return root.children.filter { !$0.isNull && !$0.bytes.isEmpty }.map { ($0.memberName, $0.asText) }
        }
        guard case let pairs?? = pairs else {
            throw Problem(400, "invalid request", "expected a JSON object of texts and numbers")
        }
        fields = Dictionary(pairs) { $1 }
    }

    func required(_ name: String) throws(Problem) -> String {
        guard let value = fields[name] else { throw Problem(code: .missing, "'\(name)' is required", field: name) }
        return value
    }

    /// Returns a field that has passed `check`.
    func required(_ name: String, or code: RefusalCode, _ check: (String) throws(TextFailure) -> Void) throws(Problem)
        -> String
    {
        let value = try required(name)
        do { try check(value) } catch { throw Problem(code: code, error.text, field: name) }
        return value
    }

    func newName() throws(Problem) -> String { try required("name", or: .badName, UserStore.check(name:)) }

    func newPassword() throws(Problem) -> String {
        try required("new_password", or: .shortPassword, UserStore.check(password:))
    }
}

/// Why a form was refused. The raw values are part of the API, and the page has a sentence for each.
package enum RefusalCode: String, CaseIterable, Sendable {
    case missing
    case invalid
    case badName = "bad_name"
    case shortPassword = "short_password"
    case wrongPassword = "wrong_password"
    case lockedOut = "locked_out"
    case nameTaken = "name_taken"
    case ownAccount = "own_account"
    case linkExpired = "link_expired"
    case gone
    case turnedOff = "turned_off"
    case privateAddress = "private_address"
    case keyRefused = "key_refused"
    case testFailed = "test_failed"
    case secretNeeded = "secret_needed"
    case inUse = "in_use"
    case secondShop = "second_shop"
    case fileChanged = "file_changed"
    case fileMounted = "file_mounted"
    case failed

    fileprivate var status: UInt32 {
        switch self {
        case .missing: 400
        case .wrongPassword: 403
        case .gone: 404
        case .nameTaken, .ownAccount, .turnedOff, .inUse, .secondShop, .fileChanged, .fileMounted, .failed: 409
        case .linkExpired: 410
        case .invalid, .badName, .shortPassword, .privateAddress, .keyRefused, .testFailed, .secretNeeded: 422
        case .lockedOut: 429
        }
    }
}

extension Problem {
    package init(code: RefusalCode, _ detail: String, field: String? = nil) {
        self.init(code.status, "the request was refused", detail, parameter: field) { $0.string("code", code.rawValue) }
    }

    /// Runs an operation whose failure only an operator can remedy.
    package static func ifFailing<Value>(_ operation: () throws -> Value) throws(Problem) -> Value {
        do { return try operation() } catch { throw error as? Problem ?? Problem(code: .failed, failureText(error)) }
    }
}
