// The layout of a backup file.

package enum BackupFormat {
    package static let suffix = ".rfmbackup"
}
