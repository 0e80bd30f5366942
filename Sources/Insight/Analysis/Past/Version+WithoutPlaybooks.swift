// Removes the playbooks from the rules, for historical analyses that only need rungs, warnings or orders. Playbooks are
// automated campaigns, and rungs are customer segments.
import Codec
import Rules

extension Version {
    /// This rules version without its playbooks. Playbooks do not affect rungs, warnings or tags. Without them a replay
    /// is faster, and an analysis can drop or replace the rules that playbook triggers refer to.
    package var withoutPlaybooks: Version {
        var version = self
        (version.playbooks, version.contact) = ([], ContactPolicy())
        return version
    }
}
