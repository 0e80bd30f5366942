// A Kafka record that owns its bytes, for the commands that keep records or write them again.

package struct CopiedRecord: Equatable, Sendable {
    package var offset: Int64 = 0
    package var timestamp: Int64?
    package var key: [UInt8]?
    package var value: [UInt8]?
    package var headers: [RecordHeader]

    package init(key: [UInt8]? = nil, value: [UInt8]? = nil, headers: [RecordHeader] = []) {
        (self.key, self.value, self.headers) = (key, value, headers)
    }

    package init(_ raw: RawRecord, headers: [RecordHeader] = []) {
        self.init(key: raw.key.map(Array.init), value: raw.value.map(Array.init), headers: headers)
        (offset, timestamp) = (raw.offset, raw.timestamp)
    }

    package func withBytes<T>(_ body: (_ key: UnsafeRawBufferPointer?, _ value: UnsafeRawBufferPointer?) -> T) -> T {
        (key ?? []).withUnsafeBytes { keyBytes in
            (value ?? []).withUnsafeBytes { body(key == nil ? nil : keyBytes, value == nil ? nil : $0) }
        }
    }
}

extension TransactionSink {
    /// Writes the records in one transaction. It tries again by itself, so the outcome is never `.retry`.
    package func commit(records: [(TopicPartition, CopiedRecord)], _ inputs: InputOffsets = .none)
        throws(TransportFailure) -> CommitOutcome
    {
        while true {
            let writer = MessageWriter(self)
            for (target, record) in records {
                try writer.add(
                    topic: writer.topicIndex(target.topic), partition: target.partition, key: record.key,
                    value: record.value, headers: writer.addHeaders(record.headers), timestamp: record.timestamp)
            }
            let outcome = try writer.commit(inputs)
            if outcome != .retry { return outcome }
        }
    }
}
