// The binary encoding of a fit (docs/development/formats/version.md). A fit is the churn model and the statistics that
// `rfmd fit` learns from a shop's orders.
import Model
import Rules

extension Fit {
    /// Added to the horizon if the anniversary weights follow the other weights.
    private static let anniversaryFlag: Int64 = 1 << 32
    /// Added to the horizon if the fit `isSilent`.
    private static let silenceFlag: Int64 = 1 << 33

    package var encoded: [UInt8] {
        let buffer = ByteBuffer(capacity: 1_024)
        for number in [asOf, customers, historyDays] { buffer.append(number) }
        buffer.appendLengthPrefixed(currency)
        var horizon: Int64 = model?.horizon ?? 0
        if model?.hasAnniversaries == true { horizon |= Fit.anniversaryFlag }
        if isSilent { horizon |= Fit.silenceFlag }
        buffer.append(horizon)
        if let model {
            for number in [model.r, model.alpha, model.a, model.b, model.meanSpend] + model.coefficients {
                buffer.append(number.bitPattern)
            }
        }
        for (name, value) in statistics.sorted(by: { $0.key < $1.key }) {
            buffer.appendLengthPrefixed(name)
            buffer.append(Int8(truncatingIfNeeded: value?.scale ?? -1))
            buffer.append(value?.coefficient ?? 0)
        }
        return buffer.array
    }

    /// The id by which users refer to a fit: the first 12 hex digits of the digest of `encoded`. It ignores
    /// `isSilent`, so that a fit keeps the id of its preview.
    package var id: String {
        var fit = self
        fit.isSilent = false
        return Digest(of: fit.encoded).short
    }

    /// Decodes the output of `encoded`. Returns nil unless the bytes are the canonical encoding of a valid fit.
    package init?(encoded bytes: UnsafeRawBufferPointer) {
        do {
            var reader = ByteReader(bytes)
            self.init(
                asOf: try reader.read(), customers: try reader.read(), historyDays: try reader.read(),
                currency: try reader.readString(), model: nil, statistics: [:])
            var horizon: Int64 = try reader.read()
            isSilent = horizon & Fit.silenceFlag != 0
            horizon &= ~Fit.silenceFlag
            if horizon != 0 {
                let hasAnniversaries = horizon & Fit.anniversaryFlag != 0
                let numbers = try (0..<(hasAnniversaries ? 13 : 10)).map { _ in Double(bitPattern: try reader.read()) }
                model = ChurnModel(
                    horizon: horizon & ~Fit.anniversaryFlag, r: numbers[0], alpha: numbers[1], a: numbers[2],
                    b: numbers[3],
                    meanSpend: numbers[4], intercept: numbers[5], weights: SIMD4(numbers[6..<10]),
                    anniversaryWeights: hasAnniversaries ? SIMD3(numbers[10...]) : .zero)
            }
            while reader.remaining > 0 {
                let name = try reader.readString()
                let (scale, coefficient) = (Int(try reader.read(Int8.self)), try reader.read(Int64.self))
                statistics.updateValue(scale < 0 ? nil : Decimal(coefficient: coefficient, scale: scale), forKey: name)
            }
            guard isValid, encoded.elementsEqual(bytes) else { return nil }
        } catch { return nil }
    }
}
