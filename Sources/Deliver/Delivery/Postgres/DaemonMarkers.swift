// What `rfm.versions` says and the profiles topic does not: whether that is filled, and whether refusals may be lost.
import Codec
import Worker

package struct DaemonMarkers: Sendable {
    private(set) var shards: [Int32: ProfileMarker] = [:]
    /// The number of shards' markers that have been read, which tells whether any was written in between.
    private(set) var markerCount = 0
    private(set) var pause: ActionPause
    /// The offset up to which the topic has been read.
    package var end: Int64 = 0

    package init(group: String) { pause = ActionPause(group: group) }

    package mutating func add(_ record: VersionsRecord) {
        switch record.key {
        case .pause: pause.add(record)
        // A restore or recount may move customers into a shard whose marker says that it has none.
        case .restoreMarker: shards = [:]
        case .profileMarker(let shard):
            shards[shard] = record.value.flatMap { ProfileMarker($0) }
            markerCount += 1
        default: break
        }
    }
}
