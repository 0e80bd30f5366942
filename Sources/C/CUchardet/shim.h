// What rfmd sees of uchardet.
#pragma once
#include <uchardet/uchardet.h>
