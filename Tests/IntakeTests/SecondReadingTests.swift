// Tests that records which a restore reads again, knowing the later erasures, have the result of their first reading.
import Codec
import Model
import Settings
import Testing
import Threads

@testable import Config
@testable import Intake
@testable import Worker

private let start: Int64 = 1_750_000_000_000

/// A record whose times are in seconds after `start`.
private struct Input {
    var json: String
    var timestamp: Int64
    var partition = 0
    var headers: [RecordHeader] = []

    init(_ type: String, _ id: String, at second: Int64, placed: Int64? = nil, partition: Int = 0) {
        timestamp = start + second * 1_000
        self.partition = partition
        json = """
            {"type":"\(type)","event_id":"e\(second)","customer_id":"\(id)","order_id":"o\(placed ?? second)","amount":"5",\
            "status":"counts","occurred_at":"\(CivilTime.text(start + (placed ?? second) * 1_000))"}
            """
    }
}

@Suite final class SecondReadingTests {
    private var erased = ErasedList()

    /// Reads from offset 0 with no state but the erased list. Returns what the shards get, and the rejections.
    private func read(_ inputs: [Input], perHour: Int = 9, clock: TrustedClock? = nil) throws -> [String] {
        let text = """
            preset: none
            money: { currency: EUR }
            identity: {}
            erasure: { within: 30d, max_per_hour: \(perHour) }
            inputs: [{ topic: shop, intake: true }]
            """
        let configuration = try Configuration.load(
            text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        var options = IntakeOptions(
            sources: configuration.sources, group: "g", directInputs: [], maxFuture: 86_400_000,
            topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v"),
            partitions: 1, allowsRebuild: false)
        (options.identity, options.erasure) = (configuration.identity, configuration.erasure)
        let state = IntakeState()
        let identity = try IntakeIdentity(options, state, erased, isRebuild: false)
        let mapper = IntakeMapper(
            options, state.owners, nil, .murmur2, identity: identity, watch: SourceWatch(options.watch, now: 0))
        let steady = TrustedClock(settleMilliseconds: 0, sources: { (real: start + 20_000, monotonic: 0) })
        let now = IntakeMapper.ClockReading(clock ?? steady)
        var (batch, offsets) = (IntakeBatch(), [Int64(0), 0])
        identity?.router.sourceOffsets = { ["shop": offsets] }
        for input in inputs {
            Array(input.json.utf8).withUnsafeBytes {
                let record = RawRecord(
                    offset: offsets[input.partition], timestamp: input.timestamp, key: nil, value: $0, message: nil)
                let source = TopicPartition(topic: "shop", partition: Int32(input.partition))
                let (count, _) = mapper.map([record], of: source, now, headers: { _ in input.headers }, into: &batch)
                #expect(count == 1, "the record was held back")
            }
            offsets[input.partition] += 1
        }
        for (key, value) in batch.erasedRecords {
            key.withUnsafeBytes { key in value.withUnsafeBytes { erased.load(key: key, value: $0) } }
        }
        let bytes = batch.bytes.array
        let events: [String] = batch.events.map { event in
            let value = bytes[event.valueStart..<event.end]
            let control = value.withUnsafeBytes { ControlRecord($0).map { "\($0.kind)" } }
            let kind = control ?? (value.contains("gone".utf8) ? "gone" : "\((event.timestamp - start) / 1_000)")
            return "\(String(decoding: bytes[event.keyStart..<event.valueStart], as: UTF8.self)) \(kind)"
        }
        return events + batch.deadLetters.map(\.rejection.reason.name)
    }

    @Test(arguments: [0, 1]) func anOrderThatWasReadBeforeTheRequestStaysErased(partition: Int) throws {
        let inputs = [Input("purchase", "a", at: 9, partition: partition), Input("erase", "a", at: 5)]
        #expect(try read(inputs) == ["a 9", "a erase"])
        #expect(try read(inputs) == [])
        for _ in 1...2 { #expect(try read(inputs + [Input("purchase", "a", at: 7, partition: partition)]) == ["a 7"]) }
    }

    @Test(arguments: [[], ["shop"]], [9, 3_600] as [Int64])
    func anOrderFromAFastClockStaysErasedWithAnyOffsets(kept: [String], second: Int64) throws {
        let farAhead = Input("purchase", "b", at: 9_999_999, placed: 1)
        let inputs = [farAhead, Input("purchase", "a", at: second), Input("erase", "a", at: 5)]
        #expect(try read(inputs).last == "a erase")
        erased.keepOffsets(in: kept)
        let again = try read(inputs + [Input("purchase", "a", at: second + 1)])
        #expect(again.filter { $0.hasPrefix("a ") } == ["a \(second + 1)"])
    }

    /// The last order was never read. Its producer was slow, so it is stamped like a record from before the erasure.
    @Test func anUnreadOrderFromASlowProducerSurvivesAMove() throws {
        let inputs = [Input("purchase", "b", at: 9), Input("erase", "a", at: 5)]
        _ = try read(inputs)
        erased.keepOffsets(in: [])
        let again = try read(inputs + [Input("purchase", "a", at: 7)])
        withKnownIssue("without offsets, only its timestamp can say whether a record preceded an erasure") {
            #expect(again == ["b 9", "a 7"])
        } matching: { _ in
            again == ["b 9"]
        }
    }

    /// The known time would be no safe cutoff: if the leap is right, a late order from before the request would return.
    @Test func aNewOrderCountsAfterAnErasureDuringAWrongLeap() throws {
        let leap: Int64 = 400 * 86_400
        let leapt: Int64 = start + leap * 1_000
        let known = KnownTime(load: { start }, store: { _ in })
        let held = TrustedClock(settleMilliseconds: 0, known: known, sources: { (real: leapt, monotonic: 0) })
        let request = Input("erase", "a", at: leap, placed: 5)
        #expect(try read([request], clock: held) == ["a erase"])
        let corrected = try read([request, Input("purchase", "a", at: 9)])
        withKnownIssue("an erasure does not store that its cutoff came from an unconfirmed clock") {
            #expect(corrected.contains("a 9"))
        } matching: { _ in
            corrected.isEmpty
        }
    }

    /// The update gives the order of `b` to an erased id. It follows a repeated request, but is stamped before it.
    @Test(arguments: [[], ["shop"]]) func aSlowUpdateAfterARepeatedErasureTakesNoOrder(kept: [String]) throws {
        let inputs = [Input("order", "b", at: 1), Input("erase", "a", at: 2)]
        _ = try read(inputs)
        erased.keepOffsets(in: kept)
        let again = try read(inputs + [Input("erase", "a", at: 9), Input("order", "a", at: 7, placed: 1)])
        #expect(again.filter { $0.hasPrefix("b ") } == ["b 1"])
    }

    /// The restore has found neither id, because the events that named them are lost.
    @Test func anErasureAfterTheBackupIsAnnouncedOnceForEveryID() throws {
        var link = Input("purchase", "a", at: 2)
        link.json = link.json.dropLast() + #","also":["cookie"]}"#
        let inputs = [
            link, Input("erase", "a", at: 5), Input("erase", "stranger", at: 6), Input("purchase", "a", at: 7),
        ]
        _ = try read([Input("erase", "earlier", at: 1)])
        let inBackup = erased
        #expect(try read(inputs).suffix(4) == ["a erase", "cookie erase", "stranger erase", "a 7"])
        erased.expectAnnouncements(since: inBackup)
        let resync = [Input("purchase", "earlier", at: 8, placed: 0)]
        #expect(try read(inputs + resync) == ["a erase", "cookie erase", "stranger erase", "a 7"])
        #expect(try read(inputs) == ["a 7"])
    }

    @Test func aSpellingThatFirstAppearsAfterTheErasureIsNotAnnounced() throws {
        let inputs = [Input("erase", "ann@x.org", at: 5), Input("purchase", "Ann@x.org", at: 7)]
        _ = try read(inputs)
        erased.expectAnnouncements(since: ErasedList())
        #expect(try read(inputs) == ["ann@x.org erase", "Ann@x.org 7"])
    }

    /// The link is dated after the order with which one of its ids returns, but may arrive before it.
    @Test(arguments: ["a", "cookie"], [true, false])
    func aLinkCountsOnlyIfItWasFirstReadAfterTheReturn(id: String, arrivesFirst: Bool) throws {
        var link = Input("click", "a", at: 8)
        link.json = link.json.dropLast() + #","also":["cookie"]}"#
        let order = Input("purchase", id, at: 9, placed: 7)
        let inputs = [Input("erase", id, at: 5)] + (arrivesFirst ? [link, order] : [order, link])
        for kept in [["shop"], ["shop"], []] {
            erased.keepOffsets(in: kept)
            #expect(try read(inputs).contains("cookie leave") != arrivesFirst)
        }
    }

    @Test func aRecreatedTopicLetsTheCustomerReturn() throws {
        _ = try read([Input("erase", "a", at: 5)])
        #expect(try read([Input("purchase", "a", at: 90)]) == ["a 90"])
    }

    @Test func withNewOffsetsAReturnKeepsOnlyItsOwnOrders() throws {
        let inputs = [
            Input("purchase", "a", at: 3, placed: 6), Input("purchase", "a", at: 9), Input("erase", "a", at: 5),
            Input("purchase", "a", at: 4, placed: 7),
        ]
        _ = try read([Input("purchase", "b", at: 1)] + inputs)
        erased.keepOffsets(in: [])
        #expect(try read(inputs) == ["a 4"])
    }

    /// The merge is dated before the erasure of `c`. So it erases `b`, and with it `a` again, with the cutoff of `c`.
    @Test(arguments: [[], ["shop"]]) func aLaterErasureWithTheSameCutoffCoversWhatTheFirstKept(kept: [String]) throws {
        var link = Input("purchase", "b", at: 4, placed: 8)
        link.json = link.json.dropLast() + #","also":["a"]}"#
        var merge = Input("merge", "b", at: 3)
        merge.json = merge.json.dropLast() + #","into":"c"}"#
        let inputs = [
            Input("erase", "c", at: 5), Input("erase", "a", at: 5), Input("purchase", "a", at: 4, placed: 7), link,
            merge,
        ]
        #expect(try read(inputs).suffix(2) == ["b erase", "a erase"])
        erased.keepOffsets(in: kept)
        #expect(try read(inputs) == [])
    }

    @Test(arguments: [[], ["shop"]]) func onlyAMoveBeforeTheFirstErasureTakesTheOrder(kept: [String]) throws {
        let inputs = [
            Input("order", "b", at: 1), Input("order", "c", at: 2), Input("order", "a", at: 12, placed: 1),
            Input("erase", "a", at: 5), Input("order", "a", at: 4, placed: 2), Input("purchase", "a", at: 7),
            Input("erase", "a", at: 8),
        ]
        #expect(try read(inputs) == ["b 1", "c 2", "b gone", "a 12", "a erase", "a 7", "a erase"])
        erased.keepOffsets(in: kept)
        #expect(try read(inputs) == ["b 1", "c 2", "b gone"])
        #expect(erased[Array("a".utf8)]?.count == 2)
    }

    @Test(arguments: ["a", "b"]) func anOutdatedUpdateDoesNotHandOnAnErasedOrder(first: String) throws {
        var outdated = Input("order", "c", at: 3, placed: 1)
        outdated.json = outdated.json.dropLast() + #","updated_at":"\#(CivilTime.text(start))"}"#
        let inputs = [
            Input("order", first, at: 1), Input("order", "a", at: 2, placed: 1), outdated, Input("erase", "a", at: 5),
        ]
        #expect(try read(inputs).suffix(2) == ["a 3", "a erase"])
        #expect(try read(inputs) == (first == "a" ? [] : ["b 1", "b gone"]))
    }

    /// The request for `cookie` also names `b`, whose new order is dated before it. It is rejected, because `cookie` is an
    /// alias. The second reading no longer sees that alias, as its survivor has been erased since.
    @Test(arguments: [[], ["shop"]]) func aRejectedRequestMovesNoCutoff(kept: [String]) throws {
        var link = Input("purchase", "a", at: 2)
        link.json = link.json.dropLast() + #","also":["cookie"]}"#
        var rejected = Input("erase", "cookie", at: 5)
        rejected.json = rejected.json.dropLast() + #","also":["b"]}"#
        let inputs = [Input("erase", "b", at: 1), link, rejected, Input("erase", "a", at: 6)]
        #expect(try read(inputs).last == "erases_alias")
        erased.keepOffsets(in: kept)
        #expect(try read(inputs + [Input("purchase", "b", at: 8, placed: 3)]) == ["b 8"])
    }

    @Test func aCopyOfARejectedRequestIsRejected() throws {
        var request = Input("erase", "b", at: 2)
        #expect(try read([Input("erase", "a", at: 1), request], perHour: 1) == ["a erase", "limit_erasures"])
        request.headers = [RecordHeader(name: SourceRecord.copyHeader, value: Array("\(request.timestamp)".utf8))]
        request.timestamp += 9_000
        #expect(try read([request]) == ["limit_erasures"])
        request.headers.append(RecordHeader(name: SourceRecord.replayHeader, value: [1]))
        #expect(try read([request]) == ["b erase"])
    }
}
