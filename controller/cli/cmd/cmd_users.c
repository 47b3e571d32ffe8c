/* cmd_users.c - weir users list, add, password, remove.
 *
 * A user gets a credential for each hash, so that clients may ask for either. */
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/users.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/stale_access.h"

#include <stdio.h>

static const int32_t mechanisms[] = { USER_SCRAM_256, USER_SCRAM_512 };

static int cmd_users_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "USER", "user", OUT_LEFT },
		{ "MECHANISM", "mechanism", OUT_LEFT },
		{ "ITERATIONS", "iterations", OUT_RIGHT },
	};
	const struct meta_rows *t;
	struct view v;
	struct out o;
	int code = view_load_complete(cli, &v);

	if (code)
		return code;
	t = v.image->users;
	out_begin(&o, cli, "UserList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; t && i < t->n; i++) {
		const struct user *u = user_at(t, i);

		if (u->name.n == 0)
			continue;
		out_str(&o, u->name);
		out_z(&o, u->mechanism == USER_SCRAM_512 ? "SCRAM-SHA-512" : "SCRAM-SHA-256");
		out_i64(&o, u->keys.iterations);
	}
	out_end(&o);
	view_fini(&v);
	return CLI_OK;
}

/* A user has one result for each change; the first is reported. */
static int tell(struct cli *cli, const struct user_change *v, int n, const Weir__UserResults *said,
		const char *result, bool had_password)
{
	static const struct out_column columns[] = {
		{ "USER", "user", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
		{ "ERROR", "error", OUT_LEFT },
	};
	int code = CLI_OK, n_done = 0;
	struct out o;

	out_begin(&o, cli, "UserChangeList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < n; i++) {
		const Weir__UserResult *r = said->users[i];

		if (i > 0 && strcmp(v[i].name, v[i - 1].name) == 0)
			continue;
		out_z(&o, v[i].name);
		out_z(&o, r->code ? "failed" : result);
		out_z(&o, r->code ? kerr_name(r->code) : NULL);
		n_done += !r->code;
		if (r->code)
			code = cli_fail_code(cli, r->code, str_of(r->message), "%s", v[i].name);
		else if (out_is_for_people(cli))
			printf("user %s %s\n", text_of_user(cli, v[i].name), result);
		if (!r->code && had_password)
			stale_access_warn_of_broker_user(cli, v[i].name);
	}
	if (out_is_for_people(cli))
		out_drop(&o);
	else
		out_end(&o);
	return code && n_done ? CLI_PARTLY : code;
}

/* ACLs name the user User:alice. */
static void drop_types(struct cli *cli)
{
	for (int i = 0; i < cli->n_args; i++)
		if (strncmp(cli->args[i], "User:", 5) == 0)
			cli->args[i] += 5;
}

/* ---- add, password --------------------------------------------------------------------------- */

static int check_there(struct cli *cli, const char *user, bool is_wanted)
{
	bool is_there;
	struct view v;
	int code = view_load_for_change(cli, &v);

	if (code)
		return code;
	is_there = users_has(v.image->users, str_of(user));
	view_fini(&v);
	if (is_there == is_wanted)
		return CLI_OK;
	return is_there ? cli_fail(cli, CLI_FAILED,
				   "user %s already exists: weir users password %s changes its "
				   "password",
				   user, user)
			: cli_fail(cli, CLI_MISSING, "no user %s; see: weir users list", user);
}

static int set_password(struct cli *cli, bool is_there, const char *result)
{
	struct user_change v[ARRAY_LEN(mechanisms)];
	const Weir__UserResults *said;
	struct str password;
	int64_t iterations;
	int code;

	drop_types(cli);
	if (!cli_number(cli, "iterations", SCRAM_ITERATIONS_MIN, &iterations))
		return CLI_USAGE;
	if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX)
		return cli_fail(cli, CLI_USAGE, "--iterations must be from %d to %d",
				SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
	if ((code = check_there(cli, cli->args[0], is_there)) ||
	    (code = password_read(cli, cli->args[0], &password)))
		return code;
	for (size_t i = 0; i < ARRAY_LEN(v); i++)
		v[i] = (struct user_change){ cli->args[0], mechanisms[i], (int32_t)iterations,
					     password };
	if ((code = users_change(cli, v, ARRAY_LEN(v), &said)))
		return code;
	return tell(cli, v, ARRAY_LEN(v), said, result, is_there);
}

static int cmd_users_add(struct cli *cli)
{
	return set_password(cli, false, "added");
}

static int cmd_users_password(struct cli *cli)
{
	return set_password(cli, true, "has a new password");
}

/* ---- remove ---------------------------------------------------------------------------------- */

static void add_credentials(const struct meta_rows *t, const char *name, struct user_change *v,
			    int *n)
{
	for (size_t i = 0; i < ARRAY_LEN(mechanisms); i++)
		if (users_find(t, str_of(name), mechanisms[i]))
			v[(*n)++] =
				(struct user_change){ .name = name, .mechanism = mechanisms[i] };
}

static int cmd_users_remove(struct cli *cli)
{
	struct user_change v[CLI_ARGS_MAX * ARRAY_LEN(mechanisms)];
	const Weir__UserResults *said;
	struct view view;
	int code = view_load_for_change(cli, &view), n = 0, had = 0;

	if (code)
		return code;
	drop_types(cli);
	for (int i = 0; !code && i < cli->n_args; i++, had = n) {
		add_credentials(view.image->users, cli->args[i], v, &n);
		if (n == had)
			code = cli_fail(cli, CLI_MISSING, "no user %s; see: weir users list",
					cli->args[i]);
	}
	view_fini(&view);
	for (int i = 0; !code && i < cli->n_args; i++)
		code = confirm(cli, "remove user", cli->args[i], NULL);
	if (code || (code = users_change(cli, v, n, &said)))
		return code;
	return tell(cli, v, n, said, "removed", true);
}

#define FLAGS_PASSWORD                                                                             \
	{ "password-file", 0, "FILE", "read the password from this file's first line" },           \
		{ "iterations", 0, "N", "SCRAM iterations, 4096 to 16384 (default: 4096)" }
#define JSON_USER_CHANGES "UserChangeList[user:str result:str error:str?]"

const struct cmd users_commands[] = {
	{ "users list", "", 0, 0, "list the users that have SCRAM credentials", NULL,
	  "weir users list", .json = "UserList[user:str mechanism:str iterations:int]",
	  .can_watch = true, .run = cmd_users_list, .sight = VISIBILITY_CLUSTER },
	{ "users add", "USER", 1, 1, "create a user who can authenticate on SASL listeners",
	  "Prompts for the password on a terminal; otherwise reads the first line of stdin.",
	  "weir users add alice\nweir users add alice --password-file alice.secret",
	  .json = JSON_USER_CHANGES, .run = cmd_users_add, .flags = { FLAGS_PASSWORD } },
	{ "users password", "USER", 1, 1, "change a user's password",
	  "Existing connections stay open until they must re-authenticate\n"
	  "(connections.max.reauth.ms). To disconnect a user at once, remove the user and add it\n"
	  "again.",
	  "weir users password alice", .json = JSON_USER_CHANGES, .run = cmd_users_password,
	  .flags = { FLAGS_PASSWORD } },
	{ "users remove", "USER...", 1, CLI_ARGS_MAX, "delete users and close their connections",
	  "On a terminal, confirm by typing the user's name; otherwise pass --yes.",
	  "weir users remove alice --yes", .json = JSON_USER_CHANGES, .run = cmd_users_remove,
	  .flags = { FLAG_YES, FLAG_LOCK_OUT } },
	{ 0 },
};
