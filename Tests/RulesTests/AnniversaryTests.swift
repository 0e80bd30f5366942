// Compares `anniversary` and its next change with the slow reference, across New Year and a leap year.
import Model
import SlowRules
import Testing

@testable import Rules

#if SLOW_TESTS
@Suite struct AnniversaryTests {
    @Test(
        arguments: [19_900_102, 19_901_230, 19_920_229, 20_240_301] as [Int64],
        [[0, 0], [7, 3], [180, 180]] as [[Int64]])
    func theValueAndItsNextChangeAreExact(date: Int64, days: [Int64]) {
        let first = CivilTime.day(year: 2023, month: 1, day: 1)
        let expected = (first..<first + 1_200).map {
            isNearAnniversary(of: date, today: $0, before: days[0], after: days[1])
        }
        for index in 0..<800 {
            let result = Anniversary(daysBefore: days[0], daysAfter: days[1]).evaluate(
                date, today: first + Int64(index))
            #expect(result.holds == expected[index])
            #expect(Int(result.changesOn - first) == expected[index...].firstIndex(of: !expected[index]))
        }
    }
}
#endif
