// The section `log`, which says how the services write their logs.

package struct LogSettings: Sendable, Equatable {
    package enum Format: String, CaseIterable, Sendable {
        /// Structured entries if standard error is the systemd journal, and otherwise lines of text.
        case auto
        case json
    }

    package enum Level: String, CaseIterable, Sendable { case error, warning, notice, info, debug }

    package var format = Format.auto
    package var level = Level.info
}

extension SettingsLoader {
    static func log(_ root: inout Section) -> LogSettings {
        var log = LogSettings()
        guard var section = root.section("log") else { return log }
        log.format = section.choice("format", LogSettings.Format.self) ?? log.format
        log.level = section.choice("level", LogSettings.Level.self) ?? log.level
        section.finish()
        return log
    }
}
