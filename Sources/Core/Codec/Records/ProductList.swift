// Computes the total price of a product list, which a refund may give instead of an amount.
import CSimdJSON
import Model

/// Parses product lists. It is not thread-safe.
final class ProductList {
    /// The JSON pointer of the list in Segment and RudderStack events.
    static let pointer = "/properties/products"

    private let plan: OpaquePointer
    private let parser: OpaquePointer
    private let priceSlot: Int
    private let quantitySlot: Int
    private var values = [csj_value](repeating: csj_value(), count: 2)

    init() {
        let plan: OpaquePointer = csj_plan_new()
        func slot(_ pointer: String) -> Int { Int(csj_plan_add(plan, pointer, pointer.utf8.count)) }
        (priceSlot, quantitySlot) = (slot("/price"), slot("/quantity"))
        self.plan = plan
        parser = csj_parser_new(UInt32(Limits.jsonDepth))
    }

    deinit {
        csj_plan_free(plan)
        csj_parser_free(parser)
    }

    /// Returns the sum of price times quantity, where the quantity defaults to 1. Returns nil if a price is missing or
    /// not a number, or if the sum is too large. `array` must be valid JSON.
    func sum(of array: UnsafeRawBufferPointer) -> Decimal? {
        var sum = Decimal(coefficient: 0, scale: 0)
        for product in ProductList.elements(of: array) {
            csj_add(parser, product.baseAddress, product.count)
            guard csj_next(parser, plan, product.baseAddress, &values), let price = number(priceSlot),
                let quantity = values[quantitySlot].type > CSJ_NULL.rawValue
                    ? number(quantitySlot) : Decimal(coefficient: 1, scale: 0),
                let newSum = price.multiplied(by: quantity).flatMap(sum.adding)
            else { return nil }
            sum = newSum
        }
        return sum
    }

    private func number(_ slot: Int) -> Decimal? {
        let value = values[slot]
        guard value.type == CSJ_NUMBER.rawValue || value.type == CSJ_STRING.rawValue else { return nil }
        let text = UnsafeRawBufferPointer(start: value.bytes, count: Int(value.length))
        guard let number = try? Decimal(text) else { return nil }
        return value.type == CSJ_NUMBER.rawValue ? number.withoutFloatNoise : number
    }

    private static func elements(of array: UnsafeRawBufferPointer) -> [UnsafeRawBufferPointer] {
        var elements: [UnsafeRawBufferPointer] = []
        var (depth, start) = (0, 1)
        var (isInString, isEscaped) = (false, false)
        func end(at offset: Int) {
            let element = array[start..<offset]
            if element.contains(where: { $0 > 0x20 }) { elements.append(UnsafeRawBufferPointer(rebasing: element)) }
        }
        for (offset, byte) in array.enumerated() {
            if isInString {
                if isEscaped {
                    isEscaped = false
                } else if byte == 0x5C {
                    isEscaped = true
                } else {
                    isInString = byte != 0x22
                }
                continue
            }
            switch byte {
            case 0x22: isInString = true
            case 0x5B, 0x7B: depth += 1
            case 0x5D, 0x7D:
                depth -= 1
                if depth == 0 { end(at: offset) }
            case 0x2C where depth == 1:
                end(at: offset)
                start = offset + 1
            default: break
            }
        }
        return elements
    }
}
