// Builds the `rfmd validate` output that shows an event's portrait data and where in the record each value was found.
// Portrait data consists of customer attributes (such as region), order dimensions (such as category) and a click's
// action.
import Intake
import Model

struct PortraitReport {
    var schema: PortraitSchema
    var paths: PortraitPaths

    private static let maxShownValues = 5

    /// `dropped` is the number of unusable values in the event.
    func lines(_ update: PortraitUpdate, dropped: Int) -> [RecordReport.Line] {
        var lines: [RecordReport.Line] = []
        var dimensions = schema.dimensions.map { _ in [String]() }
        for value in update {
            switch value.kind {
            case .text, .integer, .cleared:
                let attribute = schema.attributes[value.field]
                let text = PortraitReport.text(value, attribute.type)
                lines.append(.init(name: attribute.name, value: text, path: paths.attributes[attribute.name] ?? ""))
            case .dimension: dimensions[value.field].append(String(decoding: value.bytes, as: UTF8.self))
            case .action: lines.append(.init(name: "action", value: schema.actions[value.field], path: paths.action))
            case .campaign, .arm, .anonymousCall, .namedAddress: continue
            }
        }
        for (name, values) in zip(schema.dimensions, dimensions) where !values.isEmpty {
            let more = values.count - PortraitReport.maxShownValues
            let text = values.prefix(PortraitReport.maxShownValues).joined(separator: ", ")
            lines.append(
                .init(
                    name: name, value: text + (more > 0 ? " and \(more) more" : ""), path: paths.dimensions[name] ?? "")
            )
        }
        if dropped > 0 {
            lines.append(
                .init(name: "dropped", value: dropped.counted("unusable value"), path: "see docs/rules/portraits.md"))
        }
        return lines
    }

    private static func text(_ value: PortraitUpdate.Value, _ type: PortraitSchema.AttributeType) -> String {
        if value.kind == .cleared { return "(cleared)" }
        switch type {
        case .contact: return "(hidden)"
        case .text: return String(decoding: value.bytes, as: UTF8.self)
        case .date: return PortraitValue.text(ofDate: value.integer)
        case .flag: return value.integer == 0 ? "false" : "true"
        case .consent: return ["refused", "granted", "implied", "pending", "confirmed"][Int(value.integer)]
        case .number:
            let number = Decimal(coefficient: value.integer, scale: 6).withoutTrailingZeros
            let places = max(number.scale, 0)
            return ByteBuffer.text { $0.appendDecimal((try? number.minorUnits(exponent: places)) ?? 0, places: places) }
        }
    }
}
