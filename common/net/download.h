/* download.h - common/env/download.h, implemented with libcurl. */
#pragma once
#include "common/env/download.h"

extern const struct download_ops net_download;
