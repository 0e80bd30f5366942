// What rfmd sees of libzip.
#pragma once
#include <zip.h>
