// Writes a customer's predictions and scores as JSON, for events, state exports and the API.
import Model

extension ByteBuffer {
    /// Appends a JSON object with a key for every `Score`. Absent scores are written as null. `exponent` is the number
    /// of decimal places of the base currency.
    package func appendScoresJSON(exponent: Int, _ value: (Score) -> Int64?) {
        for score in Score.allCases {
            append(contentsOf: score.rawValue == 0 ? "{\"" : ",\"")
            append(text: score.name)
            append(contentsOf: "\":")
            appendScore(value(score), in: score.unit, exponent: exponent)
        }
        append(contentsOf: "}")
    }

    @inline(__always)
    func appendScore(_ value: Int64?, in unit: Score.Unit, exponent: Int) {
        switch (value, unit) {
        case (nil, _): append(contentsOf: "null")
        case (let value?, .millionths): appendMillionths(value)
        case (let value?, .minorUnits): appendMoney(value, exponent: exponent)
        case (let value?, .whole): appendDecimal(value)
        }
    }

    /// Appends a value in millionths as a JSON number without trailing zeros, such as `3` or `-0.5`.
    @inline(__always)
    func appendMillionths(_ value: Int64) {
        var (rest, digits) = (value, 6)
        if rest % 1_000_000 == 0 { return appendDecimal(rest / 1_000_000) }
        while rest % 10 == 0 { (rest, digits) = (rest / 10, digits - 1) }
        appendDecimal(rest, places: digits)
    }
}
