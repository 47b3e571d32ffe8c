/* consume_share.h - `weir topics consume --share`. */
#pragma once
#include "controller/cli/base/cli.h"

must_check int consume_share_run(struct cli *); /* returns an exit code */
