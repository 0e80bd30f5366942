// Exposes libsystemd's journal logging and service notification to Swift.
#include <systemd/sd-daemon.h>
#include <systemd/sd-journal.h>
