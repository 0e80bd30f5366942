// Tests how often a persistent condition is logged again.
import Testing
import Worker

@Suite struct ReminderTests {
    /// Polls five times a second for a day. Reminders are due immediately, then at 30 s, 90 s, 210 s and so on, and
    /// finally once an hour.
    @Test func reminderIntervalGrowsToOneHour() {
        var reminder = Reminder()
        let dueTimes = stride(from: Int64(0), to: 86_400_000, by: 200).filter { reminder.isDue(at: $0) }
        #expect(dueTimes.prefix(5) == [0, 30_000, 90_000, 210_000, 450_000])
        #expect(dueTimes.count == 30)
        #expect(dueTimes[29] - dueTimes[28] == 3_600_000)
        // The end of the condition is reported only once, and resets the interval.
        let first = (reminder.end(), reminder.end())
        #expect(first == (true, false))
        let dueAfterReset = (reminder.isDue(at: 5), reminder.isDue(at: 29_000), reminder.isDue(at: 30_005))
        #expect(dueAfterReset == (true, false, true))
    }
}
