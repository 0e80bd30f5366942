// Checks that a consumer who folds the profiles topic ends with exactly the shards' customers, and that no transaction
// writes a customer twice.
import Codec
import Engine
import Model
import Rules
import Worker

struct ProfileAudit {
    let world: World

    /// Turns profiles on in one run in four, for all rule sets or for some. The random stream was chosen so that no older
    /// regression seed is among them.
    static func rules(of seed: UInt64) -> [Int] {
        let random = SeededRandom(seed, 2242)
        return random.one(in: 4) ? (0...2).filter { _ in random.chance(70) } : []
    }

    /// True if no shard's marker says that it is still repairing its partition.
    var isRepaired: Bool {
        let records = world.versionsRecords
        return (0..<world.options.shards).allSatisfy { shard in
            records.last { $0.key == .profileMarker(shard: Int32(shard)) }?.value?.starts(with: "done".utf8) != false
        }
    }

    func check(_ engine: Engine, _ version: Version?, shard: Int32) throws(Violation) {
        guard world.options.hasProfiles, let version else { return }
        let log = world.cluster.log(TopicPartition(topic: World.outputs.profiles, partition: shard))
        var folded: [String: String] = [:]
        var inTransaction: [Int: Set<String>] = [:]
        for entry in log.entries {
            if entry.isMarker { inTransaction[entry.producer] = nil }
            guard entry.isVisible else { continue }
            if !inTransaction[entry.producer, default: []].insert(entry.keyText).inserted {
                throw Violation("\(log.partition): a batch has two records of \(entry.keyText)")
            }
            if world.options.hasRestores && entry.keyText != "" && world.shard(of: entry.keyText) != shard {
                throw Violation("\(log.partition) holds \(entry.keyText), who belongs to another partition")
            }
            folded[entry.keyText] = entry.value.map(facts)
            world.statistics.profiles += 1
        }
        let (reader, encoder) = (CustomerReader(engine), ProfileEncoder(engine.rules, currency: version.money.currency))
        for ordinal in 0..<reader.customerCount where version.writesProfiles {
            let (profile, json) = (reader.profile(of: ordinal), ByteBuffer())
            encoder.append(profile, to: json)
            let found = folded.removeValue(forKey: String(decoding: profile.id, as: UTF8.self))
            if found != facts(json.bytes) {
                throw Violation(
                    "\(log.partition) ends with the profile \(found ?? "null") instead of \(facts(json.bytes))")
            }
        }
        if let id = folded.keys.min(), version.writesProfiles || version.erasesCustomers {
            throw Violation("\(log.partition) keeps the stale key \(id)")
        }
    }

    /// Returns a profile up to `as_of`, because the scores after it drift.
    private func facts(_ json: UnsafeRawBufferPointer) -> String {
        String(
            decoding: json[..<(json.firstRange(of: Array(",\"as_of\"".utf8))?.lowerBound ?? json.count)], as: UTF8.self)
    }
}
