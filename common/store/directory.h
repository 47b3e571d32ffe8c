/* directory.h - an object store in a directory, which several machines may share. */
#pragma once
#include "common/env/store.h"

#define DIRECTORY_SCHEME "file://"

must_check enum err directory_store_open(struct str url, struct store **out, struct text *why);
