// The record in `rfm.versions` that keeps a daemon away from a half-restored group.
import Codec
import Model

package enum RestoreMarker {
    package static let refusal =
        "a restore of this group has not finished: wait for it, or run the same 'rfmd restore' or 'rfmd recount' again if it was interrupted"

    package static func record(group: String, isSet: Bool) -> VersionsRecord.Encoded {
        VersionsRecord(.restoreMarker, text: isSet ? "1" : "0").encoded(group: group)
    }

    static func isSet(_ marker: VersionsRecord) -> Bool { marker.value?.first == UInt8(ascii: "1") }

    /// Returns the reason to refuse the group, if its marker is set.
    package static func problem(
        group: String, in topic: String, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void = {}
    ) throws(TransportFailure) -> String? {
        var published = PublishedState(group: group)
        try published.read(topic, reader, progress: progress)
        return published.isRestoring ? refusal : nil
    }

    /// An intake needs to check this only if its topic names no group, which a restore writes last.
    static func check(_ options: IntakeOptions, _ reader: any LogReader, _ member: GroupMember) throws(WorkerFailure) {
        let found: String?
        do throws(TransportFailure) {
            found = try retrying(member.pauseWhileBusy) { () throws(TransportFailure) in
                try problem(group: options.group, in: options.topics.versions, reader, progress: member.pollWhileBusy)
            }
        } catch { throw .transport(error) }
        if let found { throw .refused(found) }
    }
}
