/* boot_authn.h - as whom a broker logs in at others, and the keys of its clients' tokens. */
#pragma once
#include "broker/boot.h"

must_check enum err boot_login_open(struct boot *, char *why, size_t cap);
void boot_login_start(struct boot *);
void boot_login_stop(struct boot *);
void boot_login_close(struct boot *);
