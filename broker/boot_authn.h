/* boot_authn.h - sets up the broker's own credentials and the keys that verify OAUTHBEARER
 * tokens and Kerberos tickets. */
#pragma once
#include "broker/boot.h"

must_check enum err boot_authn_open(struct boot *, char *why, size_t cap);
void boot_authn_start(struct boot *);
void boot_authn_stop(struct boot *);
void boot_authn_close(struct boot *);
