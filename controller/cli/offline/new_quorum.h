/* new_quorum.h - writes recovered or adopted metadata as the directory of controller --id. Each
 * function returns an exit code, and has printed a message unless that is CLI_OK. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/server/recover.h"

/* Sets dir and id.  The directory must be empty, or not there. */
must_check int new_quorum_place(struct cli *, const char *dir, struct recover *);
/* Of one that has image, term and cluster id, too; says what to do next. */
must_check int new_quorum_write(struct cli *, struct recover *);
/* What is written there must be the server's to read and replace. */
must_check int new_quorum_is_ours(struct cli *, const char *path, const char *server);
int32_t new_quorum_users(const struct image *); /* how many there are */
