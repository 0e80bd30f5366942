// Exposes Expat to Swift.
#pragma once
#include <expat.h>
