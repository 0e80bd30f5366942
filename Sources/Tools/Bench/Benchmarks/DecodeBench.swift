// Measures how fast one core decodes records in rfmd's own JSON format into events.
import CMemory
import Codec

enum DecodeBench {
    private static let recordsInMemory = 100_000

    static func measure(records count: Int) -> [BenchMeasurement] {
        // Use only purchases, because they have every field.
        let workload = Workload(customers: recordsInMemory, mixed: 0)
        let writer = RecordWriter()
        let bytes = UnsafeMutableRawPointer.allocate(
            byteCount: recordsInMemory * Workload.recordBytes, alignment: 64)
        defer { bytes.deallocate() }
        for number in 0..<recordsInMemory {
            writer.write(workload.event(number), number: number, to: bytes + number * Workload.recordBytes)
        }
        let decoder = RecordDecoder(WorkerRun.version.mappings[0], money: WorkerRun.version.money)
        let cpuStart = Machine.cpuSeconds
        let start = Machine.seconds()
        var amounts: Int64 = 0
        func record(_ number: Int) -> UnsafeRawBufferPointer {
            UnsafeRawBufferPointer(
                start: bytes + number % recordsInMemory * Workload.recordBytes, count: Workload.recordBytes)
        }
        var readAheadEnd = 0
        for number in 0..<count {
            // Read ahead in the same way as a worker.
            if number == readAheadEnd { readAheadEnd += decoder.readAhead(count - number) { record(number + $0) } }
            guard case .event = decoder.decode(record(number)) else {
                preconditionFailure("a generated record failed to decode")
            }
            amounts += decoder.event.pointee.amount ?? 0
        }
        let (seconds, cpu) = (Machine.seconds() - start, Machine.cpuSeconds - cpuStart)
        precondition(amounts > 0, "the decoded amounts must have a positive sum")
        let copySeconds = Machine.fastest { copyRecords(bytes, count) } / Double(count)
        return [
            BenchMeasurement(
                "decode_rate", Double(count) / seconds, "records/s", over: 1 / copySeconds,
                "the rate of copying the same records without decoding them"),
            BenchMeasurement("decode_cpu", cpu / Double(count) * 1e9, "ns/record"),
            BenchMeasurement(
                "decode_throughput", Double(count * Workload.recordBytes) / seconds / 1e6, "MB/s"),
        ]
    }

    private static func copyRecords(_ bytes: UnsafeMutableRawPointer, _ count: Int) {
        withUnsafeTemporaryAllocation(byteCount: Workload.recordBytes, alignment: 64) { copy in
            for number in 0..<count {
                let record = bytes + number % recordsInMemory * Workload.recordBytes
                copy.copyMemory(from: UnsafeRawBufferPointer(start: record, count: Workload.recordBytes))
                rfmd_is_read(copy.baseAddress!)
            }
        }
    }
}
