// A change to the rules that was made in the cockpit, and its encoding in `rfm.versions`
// (docs/development/formats/edits.md).
import Model

/// A change to one object of the configuration file.
package struct Edit: Sendable, Hashable {
    package enum Kind: String, Sendable, CaseIterable { case ladder, warning, tag, playbook, pause }

    package struct Object: Sendable, Hashable {
        package var kind: Kind
        package var name: String

        package init(kind: Kind, name: String) { (self.kind, self.name) = (kind, name) }
    }

    package enum Change: Sendable, Hashable {
        /// Defines the object, in the configuration's YAML.
        case set(String)
        case remove
        /// Returns to what the file says.
        case revert
    }

    package var object: Object
    package var change: Change
    /// The digest of the file's object when the edit was made, or nil if the file had none.
    package var base: Digest?

    package init(object: Object, change: Change, base: Digest? = nil) {
        (self.object, self.change, self.base) = (object, change, base)
    }
}

/// Edits that were published together.
package struct Revision: Sendable, Equatable {
    /// The position in the log, from 1.
    package var number: Int
    /// Identifies the revision, so that its writer recognises it in the log.
    package var nonce: Digest
    package var author: String
    /// The writer's wall-clock time, in ms.
    package var time: Int64
    package var comment: String
    package var undoes: Int?
    package var edits: [Edit]

    package init(
        number: Int, nonce: Digest, author: String, time: Int64, comment: String = "", undoes: Int? = nil, edits: [Edit]
    ) {
        (self.number, self.nonce, self.author, self.time) = (number, nonce, author, time)
        (self.comment, self.undoes, self.edits) = (comment, undoes, edits)
    }

    package var objectList: String { edits.map { "\($0.object.kind) \($0.object.name)" }.joined(separator: ", ") }

    /// The largest size of `encoded` that readers accept.
    package static let maxBytes = 256 << 10
    private static let format: UInt8 = 1

    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(Revision.format)
        buffer.append(UInt32(clamping: number))
        buffer.append(nonce)
        buffer.appendLengthPrefixed(author)
        buffer.append(time)
        buffer.appendLengthPrefixed(comment)
        buffer.append(UInt32(clamping: undoes ?? 0))
        buffer.append(UInt32(edits.count))
        for edit in edits {
            buffer.appendLengthPrefixed(edit.object.kind.rawValue)
            buffer.appendLengthPrefixed(edit.object.name)
            switch edit.change {
            case .revert: buffer.append(UInt8(0))
            case .remove: buffer.append(UInt8(1))
            case .set(let yaml):
                buffer.append(UInt8(2))
                buffer.appendLengthPrefixed(yaml)
            }
            buffer.append(UInt8(edit.base == nil ? 0 : 1))
            if let base = edit.base { buffer.append(base) }
        }
        return buffer.array
    }

    /// Decodes the output of `encoded`. Returns nil if the bytes are corrupt, too many or of an unknown format.
    package init?(encoded bytes: UnsafeRawBufferPointer) {
        do {
            var reader = ByteReader(bytes)
            guard bytes.count <= Revision.maxBytes, try reader.read(UInt8.self) == Revision.format else { return nil }
            try self.init(
                number: Int(reader.read(UInt32.self)), nonce: reader.readDigest(), author: reader.readString(),
                time: reader.read(), comment: reader.readString(), undoes: Int(reader.read(UInt32.self)), edits: [])
            if undoes == 0 { undoes = nil }
            for _ in 0..<(try reader.read(UInt32.self)) {
                guard let kind = Edit.Kind(rawValue: try reader.readString()) else { return nil }
                let (name, tag) = (try reader.readString(), try reader.read(UInt8.self))
                let change: Edit.Change = tag == 0 ? .revert : tag == 1 ? .remove : .set(try reader.readString())
                let base = try reader.read(UInt8.self) == 0 ? nil : try reader.readDigest()
                edits.append(Edit(object: .init(kind: kind, name: name), change: change, base: base))
            }
            // Encoding it again reveals unknown tags and trailing bytes.
            guard (undoes ?? 0) < number, (Limits.earliestTime...Limits.latestTime).contains(time),
                encoded.elementsEqual(bytes)
            else { return nil }
        } catch { return nil }
    }
}

extension Sequence<Revision> {
    /// The last edit of each object, unless it is a revert. Objects keep the order in which they were first edited.
    package var latestEdits: [Edit] {
        var latest: [Edit] = []
        for edit in flatMap(\.edits) {
            let index = latest.firstIndex { $0.object == edit.object } ?? latest.count
            latest.replaceSubrange(
                index..<Swift.min(index + 1, latest.count), with: edit.change == .revert ? [] : [edit])
        }
        return latest
    }
}
