// Checks that a consumer's prefetch stays within the documented limits for any number of partitions.
import Model
import Testing
import Worker

@testable import KafkaTransport

@Suite struct PrefetchLimitsTests {
    @Test(arguments: [1, 2, 3, 4, 8, 13, 64, 1_000]) func prefetchLimitsAreSplitAcrossPartitions(partitions: Int) {
        let prefetch = PrefetchLimits(partitions: partitions)
        #expect(prefetch.records >= 20_000 && prefetch.kilobytes >= 8_192)
        #expect(prefetch.records == 20_000 || prefetch.records * partitions <= Limits.waitingRecords)
        #expect(prefetch.kilobytes == 8_192 || prefetch.kilobytes * partitions <= Limits.waitingKilobytes)
    }

    @Test func fewPartitionsUseTheWholePrefetchBudget() {
        #expect(PrefetchLimits(partitions: 1).records == Limits.waitingRecords)
        #expect(PrefetchLimits(partitions: 4).records == Limits.waitingRecords / 4)
    }
}
