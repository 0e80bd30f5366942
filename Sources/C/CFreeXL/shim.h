// Exposes FreeXL to Swift.
#pragma once
#include <freexl.h>
