// Exposes libzip to Swift.
#pragma once
#include <zip.h>
