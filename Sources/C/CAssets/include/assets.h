// The text files that are compiled into the executable.
#pragma once

typedef struct {
    // The name to look the file up by, such as "Page/main.js".
    const char *_Nonnull name;
    // The contents, followed by a NUL byte.
    const unsigned char *_Nonnull text;
} rfmd_asset;

// Returns the table of all files and stores its length in `count`.
const rfmd_asset *_Nonnull rfmd_assets(int *_Nonnull count);
