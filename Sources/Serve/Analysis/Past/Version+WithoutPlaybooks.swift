// Removes the playbooks (automated campaigns) from the rules, for analyses of the past that only need rungs (customer
// segments), warnings or orders.
import Codec
import Rules

extension Version {
    /// This rules version without its playbooks. Playbooks change no rung, warning or tag. Without them a replay is
    /// faster, and an analysis can drop or replace the rules that their triggers name.
    package var withoutPlaybooks: Version {
        var version = self
        (version.playbooks, version.contact) = ([], ContactPolicy())
        return version
    }
}
