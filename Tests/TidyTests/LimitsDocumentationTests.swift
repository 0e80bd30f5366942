// Checks that docs/development/details/limits.md lists every limit with its value.
import Model
import TestSupport
import Testing

@Suite struct LimitsDocumentationTests {
    private let limits: [(name: String, value: Int64)] = [
        ("customerIDBytes", Int64(Limits.customerIDBytes)),
        ("eventIDBytes", Int64(Limits.eventIDBytes)),
        ("jsonDepth", Int64(Limits.jsonDepth)),
        ("avroTextBytes", Int64(Limits.avroTextBytes)),
        ("schemaBytes", Int64(Limits.schemaBytes)),
        ("documentsPerRecord", Int64(Limits.documentsPerRecord)),
        ("earliestTime", Int64(Limits.earliestTime)),
        ("latestTime", Int64(Limits.latestTime)),
        ("amountMinorUnits", Int64(Limits.amountMinorUnits)),
        ("replayLineBytes", Int64(Limits.replayLineBytes)),
        ("importCellBytes", Int64(Limits.importCellBytes)),
        ("importColumns", Int64(Limits.importColumns)),
        ("importSharedBytes", Int64(Limits.importSharedBytes)),
        ("uploadBytes", Int64(Limits.uploadBytes)),
        ("uploadUnpackedBytes", Int64(Limits.uploadUnpackedBytes)),
        ("uploadFiles", Int64(Limits.uploadFiles)),
        ("uploadAnswerBytes", Int64(Limits.uploadAnswerBytes)),
        ("uploadImportSeconds", Int64(Limits.uploadImportSeconds)),
        ("uploadIdleSeconds", Int64(Limits.uploadIdleSeconds)),
        ("customersPerShard", Int64(Limits.customersPerShard)),
        ("entriesPerCustomer", Int64(Limits.entriesPerCustomer)),
        ("rolledUpOrders", Int64(Limits.rolledUpOrders)),
        ("orderMinorUnits", Limits.orderMinorUnits),
        ("orderRetentionDays", Int64(Limits.orderRetentionDays)),
        ("paidRates", Int64(Limits.paidRates)),
        ("spendMinorUnits", Int64(Limits.spendMinorUnits)),
        ("configurationBytes", Int64(Limits.configurationBytes)),
        ("configurationNodes", Int64(Limits.configurationNodes)),
        ("configurationDepth", Int64(Limits.configurationDepth)),
        ("secretBytes", Int64(Limits.secretBytes)),
        ("windowDays", Int64(Limits.windowDays)),
        ("minLongestWindowDays", Int64(Limits.minLongestWindowDays)),
        ("windows", Int64(Limits.windows)),
        ("queryWindows", Int64(Limits.queryWindows)),
        ("ladders", Int64(Limits.ladders)),
        ("rungsPerLadder", Int64(Limits.rungsPerLadder)),
        ("warnings", Int64(Limits.warnings)),
        ("tags", Int64(Limits.tags)),
        ("playbooks", Int64(Limits.playbooks)),
        ("arms", Int64(Limits.arms)),
        ("armParameters", Int64(Limits.armParameters)),
        ("armParameterBytes", Int64(Limits.armParameterBytes)),
        ("campaignNameBytes", Int64(Limits.campaignNameBytes)),
        ("cappedEntries", Int64(Limits.cappedEntries)),
        ("attributes", Int64(Limits.attributes)),
        ("dimensions", Int64(Limits.dimensions)),
        ("actions", Int64(Limits.actions)),
        ("portraitTextBytes", Int64(Limits.portraitTextBytes)),
        ("valuesPerOrder", Int64(Limits.valuesPerOrder)),
        ("valuesPerCustomer", Int64(Limits.valuesPerCustomer)),
        ("formerAddresses", Int64(Limits.formerAddresses)),
        ("actionDays", Limits.actionDays),
        ("inputs", Int64(Limits.inputs)),
        ("idsPerCustomer", Int64(Limits.idsPerCustomer)),
        ("openMerges", Int64(Limits.openMerges)),
        ("movedCustomerBytes", Int64(Limits.movedCustomerBytes)),
        ("expressionBytes", Int64(Limits.expressionBytes)),
        ("expressionDepth", Int64(Limits.expressionDepth)),
        ("literalDigits", Int64(Limits.literalDigits)),
        ("literalDays", Int64(Limits.literalDays)),
        ("deadlinesPerSlice", Int64(Limits.deadlinesPerSlice)),
        ("recordsPerSlice", Int64(Limits.recordsPerSlice)),
        ("recordsPerSliceWhileDue", Int64(Limits.recordsPerSliceWhileDue)),
        ("recordsWaiting", Int64(Limits.recordsWaiting)),
        ("recordBytesPerSlice", Int64(Limits.recordBytesPerSlice)),
        ("recordBytesWaiting", Int64(Limits.recordBytesWaiting)),
        ("endOffsetMaxAgeMilliseconds", Limits.endOffsetMaxAgeMilliseconds),
        ("slicesPerBatch", Int64(Limits.slicesPerBatch)),
        ("recordsPerBatch", Int64(Limits.recordsPerBatch)),
        ("effectBytesPerBatch", Int64(Limits.effectBytesPerBatch)),
        ("batchMilliseconds", Int64(Limits.batchMilliseconds)),
        ("recordsPerFullIteration", Int64(Limits.recordsPerFullIteration)),
        ("batchGrowMilliseconds", Limits.batchGrowMilliseconds),
        ("commitMilliseconds", Limits.commitMilliseconds),
        ("waitingRecords", Int64(Limits.waitingRecords)),
        ("waitingKilobytes", Int64(Limits.waitingKilobytes)),
        ("freedBytesKept", Int64(Limits.freedBytesKept)),
        ("returnedRecords", Int64(Limits.returnedRecords)),
        ("returnedKilobytes", Int64(Limits.returnedKilobytes)),
        ("unconfirmedKilobytes", Int64(Limits.unconfirmedKilobytes)),
        ("deadLetterMarginBytes", Int64(Limits.deadLetterMarginBytes)),
        ("drainMilliseconds", Int64(Limits.drainMilliseconds)),
        ("lastSnapshotMilliseconds", Int64(Limits.lastSnapshotMilliseconds)),
        ("snapshotBufferBytes", Int64(Limits.snapshotBufferBytes)),
        ("snapshotChunkBytes", Int64(Limits.snapshotChunkBytes)),
        ("snapshotIdentityBytes", Int64(Limits.snapshotIdentityBytes)),
        ("snapshotAbandonedSeconds", Int64(Limits.snapshotAbandonedSeconds)),
        ("minOpenFiles", Int64(Limits.minOpenFiles)),
        ("minAddressSpaceBytes", Int64(Limits.minAddressSpaceBytes)),
    ]

    /// Parses the value at the start of a cell. The value is either a timestamp or a number with its unit.
    private static func value(of cell: Substring) -> Int64? {
        if let timestamp = cell.prefixMatch(of: /\d{4}-\d\d-\d\dT[0-9:.]+Z/) {
            return CivilTime.parse(String(timestamp.0))
        }
        guard let match = cell.prefixMatch(of: /(\d[\d,]*)(?: (MiB|KiB))?/) else { return nil }
        guard let number = Int64(match.1.replacing(",", with: "")) else { return nil }
        switch match.2 {
        case "MiB"?: return number << 20
        case "KiB"?: return number << 10
        default: return number
        }
    }

    @Test func theTableHasEveryLimitWithItsValue() throws {
        let source = try Repository.text("Sources/Core/Model/Limits.swift")
        let names = source.matches(of: /static let (\w+)/).map { String($0.1) }
        #expect(limits.map(\.name) == names, "this test must list every limit, in declaration order")
        var documented: [String: Int64] = [:]
        let page = "docs/development/details/limits.md"
        for line in try Repository.text(page).split(separator: "\n") where line.hasPrefix("| `") {
            let cells = line.split(separator: "|").map { $0.trimmingPrefix(" ") }
            guard let name = cells[0].prefixMatch(of: /`(\w+)` $/)?.1 else { continue }
            documented[String(name)] = LimitsDocumentationTests.value(of: cells[1])
        }
        for (name, value) in documented where name.hasSuffix("Kilobytes") { documented[name] = value >> 10 }
        for (name, value) in limits { #expect(documented[name] == value, "\(page): \(name)") }
        #expect(documented.count == limits.count, "\(page) lists unknown limits")
    }

    /// Checks that the code uses each limit, because a limit that is only declared and documented has no effect.
    @Test func everyLimitIsRead() throws {
        var used: Set<String> = []
        for path in try Repository.files("Sources", suffixes: [".swift"])
        where path != "Sources/Core/Model/Limits.swift" {
            for line in try Repository.text(path).split(separator: "\n") where line.contains("Limits.") {
                if line.drop(while: { $0 == " " }).hasPrefix("//") { continue }
                // Match whole names, because one limit's name can be the start of another's.
                for match in line.matches(of: /\w*Limits\.\w+/) { used.insert(String(match.0)) }
            }
        }
        let unread = limits.map(\.name).filter { !used.contains("Limits.\($0)") }
        #expect(unread.isEmpty, "nothing in Sources reads these limits: \(unread)")
    }
}
