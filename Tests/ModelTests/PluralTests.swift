// Tests that only a count of one takes the singular.
import Model
import Testing

@Suite struct PluralTests {
    @Test func onlyOneIsSingular() {
        let counts: [Int] = [0, 1, 2]
        #expect(counts.map { $0.counted("order") } == ["0 orders", "1 order", "2 orders"])
        #expect(counts.map { $0.counted("row is", "rows are") } == ["0 rows are", "1 row is", "2 rows are"])
    }
}
