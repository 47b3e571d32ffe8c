/* compat_users.c - kafka-configs for the SCRAM credentials of users. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/users.h"

#include <stdio.h>

#define CREDENTIALS_MAX 2 /* one for each mechanism */

static const char *const mechanisms[] = {
	[USER_SCRAM_256] = "SCRAM-SHA-256", [USER_SCRAM_512] = "SCRAM-SHA-512"
};

/* ---- describe -------------------------------------------------------------------------------- */

static void describe_one(const struct meta_rows *t, struct str name)
{
	const char *gap = "";

	printf("SCRAM credential configs for user-principal '%.*s' are ", (int)name.n, name.at);
	for (int m = USER_SCRAM_256; m <= USER_SCRAM_512; m++) {
		const struct user *u = users_find(t, name, m);

		if (!u)
			continue;
		printf("%s%s=iterations=%d", gap, mechanisms[m], u->keys.iterations);
		gap = ", ";
	}
	putchar('\n');
}

void compat_users_describe(const struct meta_rows *t, struct str name)
{
	struct str last = { 0 };

	for (int32_t i = 0; t && i < t->n; i++) {
		struct str user = user_at(t, i)->name;

		if (user.n > 0 && !str_eq(user, last) && (str_null(name) || str_eq(user, name)))
			describe_one(t, user);
		last = user;
	}
}

/* ---- alter ----------------------------------------------------------------------------------- */

static int32_t mechanism_of(const char *name)
{
	for (int32_t m = USER_SCRAM_256; m <= USER_SCRAM_512; m++)
		if (strcmp(name, mechanisms[m]) == 0)
			return m;
	return 0;
}

/* "iterations=8192,password=alice-secret"; the password is the rest, commas and all. */
static int read_credential(struct cli *cli, const Weir__AlterConfig *c, struct user_change *out)
{
	struct str rest = str_of(c->value), word, iterations = { 0 };
	int32_t n = -1;

	if (rest.n > 11 && memcmp(rest.at, "iterations=", 11) == 0) {
		(void)str_cut(&rest, ',', &word);
		iterations = (struct str){ word.at + 11, word.n - 11 };
	}
	if (str_null(rest) || rest.n < 9 || memcmp(rest.at, "password=", 9) != 0 ||
	    (iterations.n > 0 && parse_i32(iterations, &n)))
		return compat_refuse(cli,
				     "Invalid credential property %s: write "
				     "[iterations=8192,password=...]",
				     c->name);
	out->iterations = n == -1 ? SCRAM_ITERATIONS_MIN : n;
	out->password = (struct str){ rest.at + 9, rest.n - 9 };
	if (out->iterations >= SCRAM_ITERATIONS_MIN)
		return CLI_OK;
	return compat_refuse(cli, "Iterations %d is less than the minimum %d required for %s",
			     out->iterations, SCRAM_ITERATIONS_MIN, c->name);
}

bool compat_users_knows(const char *config)
{
	return mechanism_of(config) != 0;
}

int compat_users_alter(struct cli *cli, const char *user, const Weir__AlterConfigsResource *r)
{
	struct user_change v[CREDENTIALS_MAX] = { 0 };
	const Weir__UserResults *said;
	int n = 0;

	for (size_t i = 0; i < r->n_configs; i++) {
		const Weir__AlterConfig *c = r->configs[i];

		if (n == CREDENTIALS_MAX)
			return compat_refuse(cli, "%s is named twice", c->name);
		v[n] = (struct user_change){ user, mechanism_of(c->name), 0, { 0 } };
		if (c->op == WEIR__CONFIG_OP__CONFIG_SET && read_credential(cli, c, &v[n]))
			return CLI_FAILED;
		n++;
	}
	if (users_change(cli, v, n, &said))
		return CLI_FAILED;
	for (int i = 0; i < n; i++)
		if (said->users[i]->code)
			return compat_refuse(
				cli, "Error while executing config command: %s: %s",
				compat_exception(cli, said->users[i]->code),
				compat_message(cli, said->users[i]->code, said->users[i]->message));
	return CLI_OK;
}
