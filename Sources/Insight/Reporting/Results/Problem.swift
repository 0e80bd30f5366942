// The reason why a query has no result, with the members of a problem document (RFC 9457).
import Model

package struct Problem: Error {
    package var status: UInt32
    package var title: String
    package var detail: String?
    /// The parameter that caused the error.
    package var parameter: String?
    /// The zero-based byte offset of the error within the parameter's value.
    package var offset: Int?
    package var cause: RefusalCause?
    /// Writes additional members that are specific to this error.
    package var extraMembers: (@Sendable (JSONWriter) -> Void)?

    package init(
        _ status: UInt32, _ title: String, _ detail: String? = nil, parameter: String? = nil, offset: Int? = nil,
        cause: RefusalCause? = nil, extraMembers: (@Sendable (JSONWriter) -> Void)? = nil
    ) {
        (self.status, self.title, self.detail) = (status, title, detail)
        (self.parameter, self.offset, self.cause, self.extraMembers) = (parameter, offset, cause, extraMembers)
    }

    package static func invalidParameter(_ parameter: String, _ value: String, _ expected: String) -> Problem {
        Problem(400, "invalid parameter", "'\(parameter)' cannot be '\(value)': \(expected)", parameter: parameter)
    }
}
