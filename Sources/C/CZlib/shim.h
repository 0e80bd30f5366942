// Exposes zlib to Swift.
#pragma once
#include <zlib.h>
