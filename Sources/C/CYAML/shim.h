// Exposes libyaml to Swift.
#include <yaml.h>
