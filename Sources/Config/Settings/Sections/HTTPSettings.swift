// The `http` section, which sets the listen address for the daemon's health and metrics endpoints.

extension SettingsLoader {
    static func listen(_ root: inout Section) -> Located<String>? {
        guard var section = root.section("http") else { return nil }
        let listen = section.required(
            "listen", at: section.location, "is required: an address and port such as 127.0.0.1:9469")
        section.finish()
        return listen
    }
}
