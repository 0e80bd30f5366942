// The entry point of the executable. All logic is in the Daemon target, so that tests can call it.
import Daemon

rfmdMain()
