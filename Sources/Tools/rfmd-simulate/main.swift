// The entry point of `make simulate`, which simulates rfmd under faults for many random seeds and reports the seeds
// that violate an invariant.
import Glibc
import Simulator

Simulation.keepMemory()
let arguments = Array(CommandLine.arguments.dropFirst())
exit(SimulateCommand.run(arguments))
