// The option --config, and the help on which file a command reads without it.

extension OptionTable {
    package static let defaultConfig = "/etc/rfmd/rfmd.yaml"

    /// Returns the option that names the configuration file. Only the default and the help text vary between commands.
    static func configOption(
        defaultText: String? = nil, help: String = "the configuration file"
    ) -> Option {
        Option("config", "FILE", letter: "c", defaultText: defaultText, help: help)
    }

    static let foundConfig = "\(defaultConfig) if in use, or else ./rfmd.yaml, or that of rfmd-serve.service"
    static let config = configOption(defaultText: foundConfig)
    static let configOrFiles = configOption(defaultText: "\(foundConfig); with files, only the first")
}
