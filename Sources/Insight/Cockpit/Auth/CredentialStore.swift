// What a restore needs from the stores of tokens and users. A backup cannot show whose access was withdrawn after it,
// so whatever only the backup vouches for comes back unconfirmed, and gives no access until the operator confirms it.
import Model

package protocol CredentialStore {
    /// The names that have access.
    var confirmedNames: Set<String> { get }
    var unconfirmedNames: Set<String> { get }

    /// Adds what the file of a backup holds. `isCurrent` says that this store has seen every change since the backup,
    /// as far as the restore can tell.
    func restore(from path: String, isCurrent: Bool) throws(TextFailure)
    func confirm(_ name: String) throws(TextFailure)
}
