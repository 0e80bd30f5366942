// Writes the cause of a refusal for the API. The page's catalogues have a sentence for each kind, under `refusal.KIND`.
import Model
import Reporting

extension RefusalCause {
    /// Writes the member `cause`.
    func write(to json: JSONWriter) {
        json.object("cause") {
            json.string("kind", kind)
            switch self {
            case .invalidWindow(let maxDays): json.number("max_days", Int64(maxDays))
            case .notLoaded(let name), .unknownConsent(let name), .unknownDestination(let name),
                .missingCode(let name), .unknownName(let name):
                json.string("name", name)
            default: break
            }
        }
    }

    /// These names are part of the API.
    private var kind: String {
        switch self {
        case .stale: "stale"
        case .changedLater: "later"
        case .overriddenByFile: "file"
        case .notLoaded: "unloaded"
        case .nothingChanges: "unchanged"
        case .numberTooLong: "number"
        case .notWholeNumber: "whole"
        case .invalidWindow: "window"
        case .tooMany: "count"
        case .invalidSize: "size"
        case .unknownConsent: "consent"
        case .unknownDestination: "destination"
        case .missingCode: "code"
        case .unknownName: "missing"
        case .noRecipients: "nobody"
        case .needsFit: "model"
        case .unconfirmed: "unconfirmed"
        }
    }
}
