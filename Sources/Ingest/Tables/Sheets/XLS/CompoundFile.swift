// The container of an .xls workbook, which is a small file system of sectors and streams ([MS-CFB]).

struct CompoundFile {
    static let signature = "\u{D0}\u{CF}\u{11}\u{E0}\u{A1}\u{B1}\u{1A}\u{E1}"
    private static let endOfChain = 0xFFFF_FFFE
    private static let freeSector = 0xFFFF_FFFF

    private let bytes: [UInt8]
    private let sectors: Sectors
    /// The directory entries of the streams at the top level, by their lowercased names.
    private var streams: [String: [UInt8]] = [:]
    private let root: [UInt8]

    /// Returns nil if the container is damaged.
    init?(_ bytes: [UInt8]) {
        guard bytes.count > 512, [9, 12].contains(bytes.number(at: 30, 2)) else { return nil }
        let size = 1 << bytes.number(at: 30, 2)
        var sectors = Sectors(bytes: bytes.dropFirst(size), size: size, table: [])
        // The header lists the first sectors of the allocation table, and a chain of sectors lists the others.
        var (list, more) = (Array(bytes[76..<512]), bytes.number(at: 68, 4))
        while more < CompoundFile.endOfChain, list.count < bytes.count, sectors[more].count == size {
            let sector = Array(sectors[more])
            list += sector.dropLast(4)
            more = sector.number(at: size - 4, 4)
        }
        for index in 0..<min(list.count / 4, bytes.count / size) {
            sectors.table += sectors[list.number(at: 4 * index, 4)]
        }
        let directory = sectors.chain(from: bytes.number(at: 48, 4))
        guard directory.count >= 128 else { return nil }
        (self.bytes, self.sectors, root) = (bytes, sectors, Array(directory.prefix(128)))
        // The entries form a tree. Only the root's own children count, because an embedded object has streams too.
        var (pending, seen) = ([root.number(at: 76, 4)], Set<Int>())
        while let index = pending.popLast() {
            guard index < directory.count / 128, seen.insert(index).inserted else { continue }
            let entry = Array(directory[(128 * index)...].prefix(128))
            let name = (0..<32).map { UInt16(entry.number(at: 2 * $0, 2)) }.prefix { $0 != 0 }
            streams[String(decoding: name, as: UTF16.self).lowercased()] = entry
            pending += [entry.number(at: 68, 4), entry.number(at: 72, 4)]
        }
    }

    /// Returns a stream, or nil if there is none with this lowercased name. A damaged stream ends early.
    func stream(_ name: String) -> [UInt8]? {
        guard let entry = streams[name] else { return nil }
        let (start, size) = (entry.number(at: 116, 4), entry.number(at: 120, 4))
        if size >= bytes.number(at: 56, 4) { return Array(sectors.chain(from: start).prefix(size)) }
        // Short streams share the root's stream, which is divided into small sectors.
        let small = Sectors(
            bytes: sectors.chain(from: root.number(at: 116, 4))[...], size: 64,
            table: sectors.chain(from: bytes.number(at: 60, 4)))
        return Array(small.chain(from: start).prefix(size))
    }

    private struct Sectors {
        let bytes: ArraySlice<UInt8>
        let size: Int
        /// The number of each sector's successor.
        var table: [UInt8]

        subscript(index: Int) -> ArraySlice<UInt8> { bytes.dropFirst(index * size).prefix(size) }

        /// Joins a chain of sectors. The result is empty if the chain is a loop.
        func chain(from start: Int) -> [UInt8] {
            var (joined, index) = ([UInt8](), start)
            while index < table.count / 4, !self[index].isEmpty {
                joined += self[index]
                if joined.count > bytes.count { return [] }
                if self[index].count < size { break }
                index = table.number(at: 4 * index, 4)
            }
            return joined
        }
    }

    /// Returns a container whose only stream is `workbook`, or nil if the header cannot list its allocation table.
    static func holding(workbook: [UInt8]) -> [UInt8]? {
        let size = 4_096
        // The stream comes first, then one sector of directory, and then the allocation table.
        let directory = workbook.count / size + 1
        let tableSectors = directory / (size / 4) + 1
        guard tableSectors <= 109 else { return nil }
        var file = signature.unicodeScalars.map { UInt8($0.value) }
        func put(_ value: Int, _ width: Int, at offset: Int) {
            file += [UInt8](repeating: 0, count: offset - file.count) + [UInt8](value, width)
        }
        put(12, 2, at: 30)
        put(directory, 4, at: 48)
        for index in 0..<109 { put(index < tableSectors ? directory + 1 + index : freeSector, 4, at: 76 + 4 * index) }
        put(0, 0, at: size)
        file += workbook
        let entry = (directory + 1) * size
        for (index, letter) in "Workbook".utf8.enumerated() { put(Int(letter), 2, at: entry + 2 * index) }
        put(18, 2, at: entry + 64)
        put(workbook.count, 4, at: entry + 120)
        for index in 0..<tableSectors * size / 4 {
            put(index + 1 < directory ? index + 1 : endOfChain, 4, at: entry + size + 4 * index)
        }
        return file
    }
}

extension [UInt8] {
    /// The little-endian bytes of a number.
    init(_ number: Int, _ width: Int) { self = (0..<width).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) } }

    /// Reads an unsigned little-endian number.
    func number(at offset: Int, _ width: Int) -> Int {
        (0..<width).reduce(0) { $0 | Int(self[offset + $1]) << (8 * $1) }
    }
}
