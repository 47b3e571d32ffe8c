/* config_units.h - config values with units, converted to the plain numbers that servers take. */
#pragma once
#include "controller/cli/base/cli.h"

enum config_unit { CONFIG_NO_UNIT, CONFIG_DURATION, CONFIG_SIZE, CONFIG_RATE };

enum config_unit config_unit_of(struct str key);
/* Parses "7d", "1.5GB" or "50MB/s" into milliseconds, bytes or bytes per second.  False: the text
 * is no number with a unit of that kind. */
must_check bool config_unit_parse(enum config_unit, const char *text, int64_t *out);
/* Returns the value without its unit, in cli->mem.  Any other value is returned as it is, for the
 * server to judge; for an unknown unit a note on stderr lists the known ones. */
const char *config_plain_value(struct cli *, struct str key, const char *value);
