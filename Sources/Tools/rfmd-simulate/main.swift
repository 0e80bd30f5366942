// The entry point of `make simulate`, which runs seeds and reports those that violate an invariant.
import Glibc
import Simulator

Simulation.keepMemory()
let arguments = Array(CommandLine.arguments.dropFirst())
exit(SimulateCommand.run(arguments))
