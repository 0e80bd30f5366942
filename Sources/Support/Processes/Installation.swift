// The ways in which the services can be run, and the paths that the systemd units use.
import Glibc
import TextIO

package enum Installation {
    /// `rfmd run`, `rfmd cockpit` and the others, each started by hand.
    case processes
    /// rfmd.service, rfmd-cockpit.service and the others.
    case units
    /// `rfmd serve`, started by hand.
    case serve
    case serveUnit

    package var isServe: Bool { self == .serve || self == .serveUnit }

    /// The unit that runs the daemon, if one does.
    package var unit: String? { self == .units ? "rfmd" : self == .serveUnit ? ServeUnit.name : nil }

    package var backupCommand: String { self == .units ? "systemctl start rfmd-backup" : "rfmd backup" }

    package static var hasSystemd: Bool { access("/run/systemd/system", F_OK) == 0 }

    /// Names the ways in which this machine can start a service, such as `cockpit`.
    package static func waysToStart(_ service: String) -> String {
        (hasSystemd ? "systemctl start rfmd-\(service), or " : "") + "rfmd \(service)"
    }
}

/// The names in systemd/rfmd-serve.service.
package enum ServeUnit {
    package static let name = "rfmd-serve"
    package static let folder = "/var/lib/rfmd-serve"
    package static let configPath = "\(folder)/rfmd.yaml"
}

/// The file from which the separate units and the timers take `RFMD_CONFIG`.
package enum UnitDefaults {
    package static let path = "/etc/default/rfmd"
    /// The folder of the configuration that those units use unless the file names another.
    package static let configFolder = "/etc/rfmd/"

    package static var configPath: String? { Files.contents(of: path).flatMap(configPath(in:)) }

    /// As for systemd, the last assignment counts, and its value may be in quotes.
    static func configPath(in text: String) -> String? {
        let assignment = /\s*RFMD_CONFIG\s*=\s*["']?(\/.*?)["']?\s*/
        return text.split(whereSeparator: \.isNewline).compactMap { $0.wholeMatch(of: assignment) }.last
            .map { String($0.1) }
    }
}
