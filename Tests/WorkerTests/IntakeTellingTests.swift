// Tests how the intake reports source records that produce no events.
import Codec
import Testing

@testable import Worker

@Suite struct IntakeTellingTests {
    @Test func manyRejectionsMakeOneLine() {
        var telling = IntakeReporter()
        for _ in 0..<3 { telling.countRejected(.notJSON) }
        #expect(telling.events(at: 10_000) == [.rejected([.notJSON: 3])])
        telling.countRejected(.unknownCurrency)
        #expect(telling.events(at: 10_001) == [])
        #expect(telling.events(at: 10_002, isLast: true) == [.rejected([.unknownCurrency: 1])])
        #expect(telling.events(at: 90_000) == [])
    }

    @Test func aSourceWithoutAnyEventIsToldOnce() {
        var telling = IntakeReporter()
        for _ in 0..<100 { telling.countSkipped("customers") }
        for _ in 0..<100 { telling.countSkipped("orders") }
        telling.countUsed("orders")
        for _ in 0..<99 { telling.countSkipped("few") }
        #expect(telling.events(at: 10_000) == [.sourceWithoutEvents(topic: "customers", records: 100)])
        telling.countSkipped("customers")
        #expect(telling.events(at: 20_000) == [])
    }
}
