// Removes the playbooks from the rules for analyses of the past that only need rungs, warnings or orders.
import Codec
import Rules

extension Version {
    /// Playbooks change no rung, warning or tag. Without them a replay is faster, and an analysis can drop or replace
    /// the rules that their triggers name.
    package var withoutPlaybooks: Version {
        var version = self
        (version.playbooks, version.contact) = ([], ContactPolicy())
        return version
    }
}
