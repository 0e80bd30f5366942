// Tests when the nightly jobs of `rfmd serve` are due on a night whose clocks change.
import Model
import TestSupport
import Testing

@testable import Daemon

@Suite struct NightlyJobsTests {
    /// Berlin has no 02:00 on 28 March 2027, and has it twice on 31 October.
    @Test(arguments: ["2027-03-27T12:00:00Z", "2027-10-30T12:00:00Z"])
    func aJobIsDueOnceEachNight(noon: String) throws {
        let start = try #require(CivilTime.parse(noon))
        let dueTimes = (0...Int64(24)).map {
            NightlyJobs.latestTime(atHour: 2, notAfter: start + $0 * 3_600_000, in: TestZones.berlin)
        }
        #expect(Set(dueTimes).filter { $0 > start }.count == 1)
    }
}
