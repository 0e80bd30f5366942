// The record that publishes a fit to the `rfm.versions` topic (docs/development/formats/fit-record.md). A fit is the
// churn model and the statistics learned from a shop's orders. A scheduled fit is held back, rather than activated, if
// it would move too many customers to another segment.
import Model
import Rules

package struct FitRecord: Sendable, Equatable {
    package var fit: Fit
    /// When the record was published, in ms. This is used only to compute a fit's age. Offsets determine which fit is
    /// the newest.
    package var publishedAt: Int64
    /// The share of customers whose segment the fit would change, in basis points. Set only for a held-back fit.
    package var heldBackShare: UInt16?

    package init(_ fit: Fit, publishedAt: Int64, heldBackShare: UInt16? = nil) {
        (self.fit, self.publishedAt, self.heldBackShare) = (fit, publishedAt, heldBackShare)
    }

    package static let shareDenominator: UInt16 = 10_000
    private static let format: UInt8 = 1

    package var encoded: [UInt8] {
        let buffer = ByteBuffer(capacity: 1_024)
        buffer.append(FitRecord.format)
        buffer.append(publishedAt)
        buffer.append(heldBackShare ?? .max)
        buffer.append(contentsOf: fit.encoded)
        return buffer.array
    }

    /// Decodes the output of `encoded`. Returns nil if the bytes are corrupt or have an unknown format.
    package init?(encoded bytes: UnsafeRawBufferPointer) {
        do {
            var reader = ByteReader(bytes)
            guard try reader.read(UInt8.self) == FitRecord.format else { return nil }
            let (publishedAt, share) = (try reader.read(Int64.self), try reader.read(UInt16.self))
            guard (Limits.earliestTime...Limits.latestTime).contains(publishedAt),
                share <= FitRecord.shareDenominator || share == .max,
                let fit = Fit(encoded: try reader.readBytes(reader.remaining))
            else { return nil }
            self.init(fit, publishedAt: publishedAt, heldBackShare: share == .max ? nil : share)
        } catch { return nil }
    }
}
