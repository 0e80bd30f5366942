// What rfmd sees of Expat.
#pragma once
#include <expat.h>
