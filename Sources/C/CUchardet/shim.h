// Exposes uchardet to Swift.
#pragma once
#include <uchardet/uchardet.h>
