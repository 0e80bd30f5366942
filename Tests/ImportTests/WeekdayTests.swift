// Tests dates that have a weekday before or after them.
import Testing

@testable import Import
@testable import Tables

@Suite struct WeekdayTests {
    private func time(_ text: String) -> CellTime? { Array(text.utf8).withUnsafeBytes { CellTime($0) } }

    @Test(arguments: [
        "2025-01-14 星期二", "2025年1月14日星期二", "2025年1月14日 周二", "週二 2025/1/14", "2025/01/14(火)", "2025年1月14日（火）",
        "2025年1月14日 火曜日", "2025. 1. 14. (화)", "2025년 1월 14일 화요일", "2025-01-14 [Tue]", "Tues, 14 Jan 2025",
        "Di. 14.01.2025",
        "mardi 14 janvier 2025", "mar. 14 janv. 2025", "mar 14/01/2025", "14/01/2025 (mar)",
        "martes, 14 de enero de 2025",
        "martedì 14 gennaio 2025", "terça-feira, 14 de janeiro de 2025", "dinsdag 14 januari 2025", "wt., 14.01.2025",
        "14 Ocak 2025 Salı", "вторник, 14 января 2025 г.", "14.01.2025 Вт", "Selasa, 14/01/2025", "Thứ Ba, 14/01/2025",
        "Τρίτη 14/01/2025", "tisdag 2025-01-14",
    ])
    func theWeekdayIsIgnored(text: String) {
        // 14 January 2025 is 20,102 days after 1970-01-01.
        #expect(time(text)?.day(.dayFirst) == 20_102)
    }

    @Test(arguments: [
        "2025年1月18日星期六下午3:05", "18.01.2025 15:05 Sa", "2025-01-18 (土) 15:05", "sáb 18/01/2025 3:05 p. m.",
    ])
    func theTimeOfDayIsKept(text: String) {
        #expect(time(text)?.day(.dayFirst) == 20_106 && time(text)?.timeOfDay == 54_300_000)
    }

    @Test func monthsAndOrderNumbersAreNoWeekdays() {
        #expect(time("14 mar 2025")?.day(nil) == 20_161 && time("vie 14 mar 2025")?.day(nil) == 20_161)
        #expect(time("PO-2025-01-14") == nil && time("SO2025-01-14") == nil)
    }
}
