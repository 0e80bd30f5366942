// The daemon and the sender each report a held leap, because a sender may be left with the note of a daemon that has moved.
import Folders
import Model
import Reporting
import Threads

extension TrustedClock {
    package var problems: [HealthProblem] {
        guard isHeld else { return [] }
        let text = "timers and messages wait, because the clock has leapt ahead from \(CivilTime.text(now()))"
        return [HealthProblem(.clockLeapt, text, remedy: KnownTime.remedy)]
    }
}
