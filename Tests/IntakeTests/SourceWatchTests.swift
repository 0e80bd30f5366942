// Tests when a source counts as quiet, on made-up rhythms and on a real shop's year of orders.
import Codec
import Config
import Intake
import Model
import Settings
import TestSupport
import Testing

private let (minute, hour, day): (Int64, Int64, Int64) = (60_000, 3_600_000, 86_400_000)

private func time(_ text: String) -> Int64 { CivilTime.parse(text + ":00Z")! }

/// A watch of the sources `shop` and `tracker` that holds actions.
private func makeWatch(records: [String: String] = [:], mayLiveOnFiles: Bool = false) -> SourceWatch {
    var options = SourceWatch.Options(topics: ["shop", "tracker"], secondary: ["tracker"], holdsActions: true)
    options.mayLiveOnFiles = mayLiveOnFiles
    return SourceWatch(options, records: records, now: time("2030-01-01T00:00"))
}

extension SourceWatch {
    fileprivate func deliver(_ times: [Int64], _ kind: SourceMapping.Kind = .purchase, from topic: String = "shop") {
        for time in times { note(kind, at: time, from: self[topic], arrivedAt: time) }
    }

    fileprivate func upload(_ times: [Int64], at now: Int64) {
        note(importMark: ControlRecord(.importBegins, time: times.last), arrivedAt: now)
        for time in times { note(.order, at: time, from: nil, arrivedAt: now) }
        note(importMark: ControlRecord(.importEnds, time: times.last), arrivedAt: now)
    }

    fileprivate func problems(at time: Int64) -> [String] {
        catchUp(to: time)
        return status.filter { $0.problem != nil }.map { "\($0.kind) of \($0.topic)" }
    }

    fileprivate func takeAnnouncements() -> [String] {
        exchange(&announcements, with: []).map { "\($0.kind) \(CivilTime.text($0.time ?? 0).prefix(16))" }
    }

    fileprivate func save(to records: inout [String: String]) { records.merge(takeRecords().map { ($0, $1) }) { $1 } }
}

@Suite struct SourceWatchTests {
    /// An order every ten minutes from 09:00 to 16:50 on weekdays, from Monday 5 January 2026.
    private func officeHours(weeks: Int64) -> [Int64] {
        (0..<7 * weeks).filter { $0 % 7 < 5 }.flatMap { index in
            (0..<48).map { time("2026-01-05T09:00") + index * day + $0 * 10 * minute }
        }
    }

    #if SLOW_TESTS
    @Test func nightsAndWeekendsRaiseNothingAndAnOutageIsNoticedAfterEighteenMissedSlots() {
        let watch = makeWatch()
        watch.deliver(officeHours(weeks: 4))
        // The 18th missing order is that of Monday at 11:50.
        #expect(watch.problems(at: time("2026-02-02T11:54")) == [])
        #expect(watch.takeAnnouncements() == [])
        #expect(watch.problems(at: time("2026-02-02T15:00")) == ["orders of shop"])
        #expect(watch.takeAnnouncements() == ["ordersMissing 2026-02-02T11:55"])
        watch.deliver([time("2026-02-03T10:01")])
        #expect(watch.problems(at: time("2026-02-03T10:02")) == [])
        #expect(watch.takeAnnouncements() == ["ordersComplete 2026-02-03T10:10"])
        var records: [String: String] = [:]
        watch.save(to: &records)
        #expect(makeWatch(records: records).status[0].gap == time("2026-01-30T16:50")...time("2026-02-03T10:01"))
    }
    #endif

    @Test func anotherSourceDoesNotHideTheSilence() {
        let watch = makeWatch()
        watch.deliver(officeHours(weeks: 2))
        watch.deliver([time("2026-01-19T11:00"), time("2026-01-19T13:00")], from: "tracker")
        #expect(watch.problems(at: time("2026-01-19T13:01")) == ["orders of shop"])
    }

    @Test func importedHistoryIsTheRhythmOfASourceThatHasNeverDelivered() {
        let (watch, now) = (makeWatch(), time("2026-01-31T12:00"))
        for time in officeHours(weeks: 4).reversed() { watch.note(.order, at: time, from: nil, arrivedAt: now) }
        #expect(watch.problems(at: time("2026-02-02T11:00")) == [])
        watch.deliver([time("2026-02-02T11:30")], from: "tracker")
        #expect(watch.problems(at: time("2026-02-02T12:00")) == ["orders of *"])
        watch.deliver([time("2026-02-02T12:01")])
        #expect(watch.problems(at: time("2026-02-02T12:02")) == [])
    }

    @Test func aShopLivesOnFilesUntilALiveOrderIsNewerThanTheLatestFile() {
        var records: [String: String] = [:]
        let first = makeWatch(mayLiveOnFiles: true)
        first.upload(officeHours(weeks: 4), at: time("2026-01-31T12:00"))
        #expect(
            first.takeAnnouncements() == ["importBegins", "timeStops", "importEnds"].map { "\($0) 2026-01-30T16:50" })
        #expect(first.problems(at: time("2026-02-06T12:00")) == [])
        first.upload(officeHours(weeks: 5), at: time("2026-02-07T12:00"))
        first.save(to: &records)

        let second = makeWatch(records: records, mayLiveOnFiles: true)
        second.note(.order, at: time("2026-02-03T10:00"), from: second["shop"], arrivedAt: time("2026-02-08T10:00"))
        second.deliver([time("2026-02-08T11:00")], .click, from: "tracker")
        #expect(second.takeAnnouncements() == ["timeStops 2026-02-06T16:50"])
        second.deliver([time("2026-02-08T12:00")])
        #expect(second.takeAnnouncements() == ["timeResumes 1970-01-01T00:00"])
    }

    @Test(arguments: [("2026-02-10T12:00", false), ("2026-02-20T12:00", true)])
    func anImportStopsTheTimeOnlyTwoWeeksAfterALiveOrder(now: String, stops: Bool) {
        let watch = makeWatch(mayLiveOnFiles: true)
        watch.deliver([time("2026-02-01T12:00")])
        watch.upload(officeHours(weeks: 4), at: time(now))
        #expect(watch.takeAnnouncements().contains("timeStops 2026-01-30T16:50") == stops)
    }

    @Test func aFileKnowsNothingAfterItsArrival() {
        let watch = makeWatch(mayLiveOnFiles: true)
        watch.upload([time("2026-02-01T20:00")], at: time("2026-02-01T09:00"))
        #expect(watch.takeAnnouncements().contains("timeStops 2026-02-01T09:00"))
    }

    @Test func aShopThatConnectsASourceNoLongerLivesOnFiles() {
        var records: [String: String] = [:]
        let first = makeWatch(mayLiveOnFiles: true)
        first.upload(officeHours(weeks: 4), at: time("2026-01-31T12:00"))
        first.save(to: &records)
        let second = makeWatch(records: records)
        #expect(second.problems(at: time("2026-02-02T12:00")) == ["orders of *"])
        #expect(second.takeAnnouncements().contains("timeResumes 1970-01-01T00:00"))
    }

    @Test(arguments: [false, true]) func actionsWaitForASpoolAfterTheBrokersWereAway(hasSpool: Bool) {
        let (watch, left, back) = (makeWatch(), time("2026-01-05T10:01"), time("2026-01-05T10:21"))
        watch.options.hasSpool = hasSpool
        watch.catchUp(to: left)
        watch.noteWatermark(left, now: left + 5_000)
        #expect(watch.takeAnnouncements() == [])
        watch.noteWatermark(left, now: back)
        watch.deliver([back])
        watch.catchUp(to: back)
        #expect(watch.takeAnnouncements() == (hasSpool ? ["ordersMissing 2026-01-05T10:00"] : []))
        watch.noteWatermark(back, now: back + 500)
        #expect(watch.takeAnnouncements() == (hasSpool ? ["ordersComplete 2026-01-05T10:30"] : []))
    }

    @Test(arguments: [false, true]) func unreadOrdersHoldActionsButUnreadClicksDoNot(holdsActions: Bool) {
        let (watch, now) = (makeWatch(), time("2026-01-05T10:01"))
        watch.options.holdsActions = holdsActions
        watch.deliver([now])
        watch.deliver([now], .click, from: "tracker")
        watch.noteUnread(["tracker"])
        #expect(!watch.areActionsHeld)
        watch.noteUnread(["shop", "tracker"])
        #expect(watch.areActionsHeld == holdsActions)
        watch.noteUnread([])
        #expect(!watch.areActionsHeld)
    }

    @Test func aBacklogHoldsActionsOnlyIfTheBrokersWereAwayDuringIt() {
        let (watch, start) = (makeWatch(), time("2026-01-05T10:01"))
        watch.options.hasSpool = true
        func holds(afterSeconds seconds: Int64) -> Bool {
            let now = start + seconds * 1_000
            watch.noteWatermark(start, answeredAt: now, now: now)
            return watch.areActionsHeld
        }
        let held = [0, 20, 40, 60, 100, 101].map { holds(afterSeconds: $0) }
        #expect(held == [false, false, false, false, true, true])
        let end = start + 102_000
        watch.noteWatermark(end, answeredAt: end, now: end)
        #expect(!watch.areActionsHeld)
    }

    @Test func aHoldIsStoredTogetherWithItsAnnouncement() {
        let watch = makeWatch()
        var records: [String: String] = [:]
        watch.options.hasSpool = true
        watch.noteWatermark(time("2026-01-05T10:01"), now: time("2026-01-05T10:21"))
        watch.save(to: &records)
        #expect(!makeWatch(records: records).areActionsHeld)
        #expect(watch.takeAnnouncements().count == 1)
        watch.save(to: &records)
        #expect(makeWatch(records: records).areActionsHeld)
    }

    #if SLOW_TESTS
    @Test func updatesOfOldOrdersDoNotEndTheSilence() {
        let (watch, now) = (makeWatch(), time("2026-02-02T15:00"))
        watch.deliver(officeHours(weeks: 4))
        watch.note(.order, at: time("2026-01-20T10:00"), from: watch["shop"], arrivedAt: now)
        #expect(watch.problems(at: now) == ["orders of shop"])
    }
    #endif

    @Test func nightlyBatchIsMissedOnTheThirdNight() {
        let watch = makeWatch()
        for night in (0..<21).map({ time("2026-01-05T02:00") + $0 * day }) {
            for age in 1...20 as ClosedRange<Int64> {
                watch.note(.purchase, at: night - age * hour, from: watch["shop"], arrivedAt: night)
            }
        }
        #expect(watch.problems(at: time("2026-01-28T02:00")) == [])
        #expect(watch.takeAnnouncements() == [])
        #expect(watch.problems(at: time("2026-01-28T02:05")) == ["orders of shop"])
    }

    @Test func monthlyBillingAndTestOrdersRaiseNothing() {
        let watch = makeWatch()
        watch.deliver((0..<3).map { time("2026-01-01T00:00") + $0 * hour })
        for month in 1...5 {
            watch.deliver((0..<24).map { time("2026-0\(month)-01T06:00") + $0 * 10 * minute }, from: "tracker")
        }
        #expect(watch.problems(at: time("2026-06-01T06:00")) == [])
        #expect(watch.takeAnnouncements() == [])
    }

    @Test func fortnightlyBillingRaisesNothingUntilItsThirdMissedRun() {
        let watch = makeWatch()
        for run in (0..<8).map({ time("2026-01-05T06:00") + $0 * 14 * day }) {
            watch.deliver((0..<24).map { run + $0 * 10 * minute }, from: "tracker")
        }
        #expect(watch.takeAnnouncements() == [])
        #expect(watch.problems(at: time("2026-05-26T00:00")) == ["orders of tracker"])
    }

    @Test func aFewSignUpsDoNotMakeTheBillingWeekTypical() {
        let watch = makeWatch()
        let runs = (1...5).flatMap { month in (0..<24).map { time("2026-0\(month)-01T06:00") + $0 * 10 * minute } }
        // Somebody signs up every six days.
        let signUps = (0..<21).map { time("2026-01-05T12:00") + $0 * 6 * day }
        watch.deliver((runs + signUps).sorted(), from: "tracker")
        #expect(watch.takeAnnouncements() == [])
    }

    @Test func aNewShopsOneBusyDayIsARhythm() {
        let watch = makeWatch()
        watch.deliver((0..<60).map { time("2026-01-05T09:00") + $0 * 10 * minute } + [time("2026-01-11T12:00")])
        #expect(watch.problems(at: time("2026-01-12T11:00")) == [])
        #expect(watch.problems(at: time("2026-01-12T12:00")) == ["orders of shop"])
    }

    @Test func missingClicksAreAProblemButHoldNothing() {
        let watch = makeWatch()
        watch.deliver(officeHours(weeks: 2), .click, from: "tracker")
        #expect(watch.problems(at: time("2026-01-19T12:00")) == ["clicks of tracker"])
        #expect(watch.takeAnnouncements() == [])
    }

    @Test func withoutTheSettingTheShardsAreToldNothing() {
        let watch = makeWatch()
        watch.options.holdsActions = false
        watch.deliver(officeHours(weeks: 2))
        #expect(watch.problems(at: time("2026-01-19T12:00")) == ["orders of shop"])
        #expect(watch.takeAnnouncements() == [])
    }

    #if SLOW_TESTS
    @Test func acceptedSilenceEndsTheHoldAcrossRestartsButNotTheNextOne() {
        var (watch, records) = (makeWatch(), [String: String]())
        watch.deliver(officeHours(weeks: 4))
        watch.catchUp(to: time("2026-02-02T15:00"))
        _ = watch.takeAnnouncements()
        watch.save(to: &records)

        watch = makeWatch(records: records)
        #expect(watch.takeAnnouncements() == ["ordersMissing 2026-02-02T15:00"])
        records.merge(watch.acceptances.map { ($0, $1) }) { $1 }

        watch = makeWatch(records: records)
        #expect(watch.problems(at: time("2026-02-03T09:00")) == [])
        #expect(watch.takeAnnouncements().last == "ordersComplete 2026-02-03T09:10")
        watch.deliver([time("2026-02-03T09:01")])
        #expect(watch.problems(at: time("2026-02-03T13:00")) == ["orders of shop"])
    }
    #endif

    @Test func rhythmFromTheFutureIsDropped() {
        var records: [String: String] = [:]
        let ahead = makeWatch()
        ahead.deliver([time("2040-01-01T00:00")])
        ahead.save(to: &records)
        #expect(makeWatch(records: records).status.allSatisfy { $0.latest == nil })
    }
}

/// Tests which records of a tracker count as its orders, and which inputs are watched.
@Suite struct WatchedRecordTests {
    private func configuration(_ text: String) throws(SettingsProblems) -> Configuration {
        try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    /// Returns the problem of a tracker that has sent this batch three times.
    private func problem(after calls: String..., isLimited: Bool = false) throws -> Flow.Problem? {
        let configuration = try configuration("inputs: [{ topic: shop, format: segment, intake: true }]")
        let mapper = RecordMapper(try #require(configuration.sources.first), owners: TestOwners())
        let watch = SourceWatch(configuration.watchOptions, now: 0)
        for _ in 0..<3 {
            let record = #"{"batch":[\#(calls.joined(separator: ","))]}"#
            let outcome = mapper.texts(record, headers: isLimited ? [("rfm-only", "clicks")] : []).outcome
            watch.note(outcome, of: mapper, from: watch["shop"], arrivedAt: nil)
        }
        return watch.status[0].problem
    }

    @Test func aRejectedBatchIsAnOrderIfAnyOfItsCallsWas() throws {
        let order =
            #"{"type":"track","event":"Order Completed","userId":"7","messageId":"o","timestamp":"2025-09-01T10:00:00Z","properties":{"order_id":"1","total":5}}"#
        let brokenClick = #"{"type":"track","event":"Product Viewed","userId":"7","messageId":"c","timestamp":"soon"}"#
        #expect(try problem(after: order, brokenClick) == .unreadable)
        #expect(try problem(after: order, brokenClick, isLimited: true) == nil)
        #expect(try problem(after: brokenClick) == nil)
    }

    @Test(arguments: [
        ("{ topic: a }", ["a"]), ("{ topic: a, intake: false }", ["a"]),
        ("{ topic: a }, { topic: b, format: stripe }", ["a"]),
        ("{ topic: a, intake: false }, { topic: b, format: stripe }", []), ("{ topic: a, intake: true }", []),
    ])
    func waitingForOrdersNamesEachInputThatItWouldMiss(inputs: String, missed: [String]) {
        var messages: [String] = []
        do { _ = try configuration("contact: { wait_for_orders: true }\ninputs: [\(inputs)]") } catch {
            messages = error.problems.map(\.message)
        }
        #expect(messages.map { String($0.split(separator: "'")[1]) } == missed)
    }

    @Test func anInputThatShardsReadDirectlyIsWatched() throws {
        let watched = try configuration("inputs: [{ topic: orders }]").watchOptions.topics
        withKnownIssue("only the intake sees all records of a source") {
            #expect(watched == ["orders"])
        } matching: { _ in
            watched.isEmpty
        }
    }
}

#if SLOW_TESTS
@Suite(.enabled(if: SampleOrder.dataFolder != nil, "set RFMD_TEST_DATA to the folder that holds online_retail/"))
struct RealShopSilenceTests {
    /// The times of the invoices that name a customer, in UTC. The file has London's local time.
    private func orderTimes() throws -> [Int64] {
        let script = #"""
            xz -dc "$1/online_retail/online_retail.csv.xz" | grep -aE '^[0-9].*,[0-9.]+,[^,]*$' |
            grep -aoE '20[0-9-]{8} [0-9:]{8}' | sort -u | TZ=Europe/London date -f - +%s
            """#
        let run = try Command.run("sh", ["-c", script, "sh", SampleOrder.dataFolder ?? "."])
        return run.outputText.split(separator: "\n").compactMap { Int64($0) }.map { $0 * 1_000 }
    }

    @Test func onlyHolidaysRaiseAndAMorningsOutageIsNoticedThatDay() throws {
        let times = try orderTimes()
        try #require(times.count > 17_000)
        let watch = makeWatch()
        watch.deliver(times)
        let days = watch.takeAnnouncements().filter { $0.hasPrefix("ordersMissing") }.map { $0.suffix(16).prefix(10) }
        // The shop closed at noon before Christmas. The other days are Good Friday and England's bank holidays.
        #expect(days == ["2010-12-23", "2011-04-22", "2011-04-29", "2011-05-02", "2011-05-30", "2011-08-29"])

        // The source fails at 09:00 UTC on each weekday on which the shop sold, from its second week on.
        var (rhythm, missed, planted) = (Rhythm(), [String](), 0)
        for (time, next) in zip(times, times.dropFirst()) {
            _ = rhythm.add(time)
            let morning = next / day * day + 9 * hour
            guard time < morning, morning <= next, (next / day + 3) % 7 < 5, next > times[0] + 7 * day else { continue }
            planted += 1
            let noticedAt = try #require(rhythm.overdueSlot) * Rhythm.slotMilliseconds
            if noticedAt >= morning + 13 * hour { missed.append(CivilTime.text(morning)) }
        }
        #expect(planted > 240)
        #expect(missed == [])
    }
}
#endif
