// Fuzzes what rfmd reads back from Kafka: the intake's state, erased ids, the pause of actions, and segment files.
import Codec
import Glibc
import Intake
import KafkaTransport
import Model
import Worker

extension FuzzTarget {
    /// The input is read as a segment file, and each of its parts as a record of the form `KEY=VALUE`.
    static let records = FuzzTarget(
        "records",
        tokens: [
            FuzzInputReader.separator, "=", "9223372036854775807", "-9223372036854775808", "4294967295", "%25",
            "format",
            "group", "placement", "read-until", "erased",
        ],
        accepts: { bytes throws(Finding) in
            let records = FuzzInputReader.parts(of: bytes).map { part in
                let key = Array(part.prefix { $0 != UInt8(ascii: "=") })
                return (key: key, value: Array(part.dropFirst(key.count + 1)))
            }
            return [
                try RecordCheck.intake(records), try RecordCheck.erasures(records), try RecordCheck.pause(records),
                RecordCheck.segment(Array(bytes)),
            ].contains(true)
        })
}

/// Each check returns whether its parser found anything.
private enum RecordCheck {
    typealias Record = (key: [UInt8], value: [UInt8])

    private static func reading<Result>(
        _ record: Record, _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Result
    ) -> Result {
        record.key.withUnsafeBytes { key in record.value.withUnsafeBytes { body(key, $0) } }
    }

    static func intake(_ records: [Record]) throws(Finding) -> Bool {
        let decoded = records.compactMap { reading($0, IntakeStateRecord.init) }
        var aliases: [AliasTable.Alias] = []
        for record in decoded {
            let reread = reading((record.key, record.value ?? []), IntakeStateRecord.init)
            try Finding.require(reread != nil && reread?.value == record.value, "\(record) changed in a round trip")
            if case .alias(_, let alias?) = record { aliases.append(alias) }
        }
        let table = AliasTable(aliases)
        for alias in aliases {
            try Finding.require(table.aliases(of: table.survivor(of: alias.id)).contains(alias.id), "an alias is lost")
            try Finding.require(alias.openMerge != .max, "the next merge has no number")
        }
        return !decoded.isEmpty
    }

    /// A fuzzer cannot guess a digest, so the key `ann` stands for the digest of that id.
    static func erasures(_ records: [Record]) throws(Finding) -> Bool {
        let id = Array("ann".utf8)
        var list = ErasedList()
        for record in records {
            let key = record.key == id ? Array(id.withUnsafeBytes(list.digest).description.utf8) : record.key
            reading((key, record.value)) { list.load(key: $0, value: $1) }
        }
        guard let erasure = list[id] else { return false }
        try Finding.require(
            erasure.covers(erasure.cutoff) && erasure.erasedAt <= Limits.latestTime, "\(erasure) cannot be carried out")
        return true
    }

    static func pause(_ records: [Record]) throws(Finding) -> Bool {
        func loaded(_ records: [Record]) -> ActionPause {
            records.reduce(into: ActionPause(group: "g")) { pause, record in
                if let record = VersionsRecord(key: record.key, value: record.value, group: "g") { pause.add(record) }
            }
        }
        var pause = loaded(records)
        let announcement = pause.begin()
        try Finding.require(pause.isPaused && loaded(records + [announcement]).isPaused, "actions cannot be paused")
        return loaded(records) != loaded([])
    }

    static func segment(_ bytes: [UInt8]) -> Bool {
        var contents = bytes
        return contents.withUnsafeMutableBytes { buffer in
            guard let file = fmemopen(buffer.baseAddress, buffer.count, "r") else { return false }
            defer { fclose(file) }
            // Copying the fields lets the address sanitizer check their bounds.
            var fields: [UInt8] = []
            try? SegmentFile.read(file: file) { key, value in fields += [key, value].compactMap(\.self).joined() }
            return !fields.isEmpty
        }
    }
}
