// The entry point of the executable. All logic is in libraries, so that tests can call it.
import Commands

rfmdMain()
