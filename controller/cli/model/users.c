#include "controller/cli/model/users.h"

#include "controller/cli/client/link.h"
#include "controller/cli/model/stale_access.h"

#include <stdio.h>
#include <sys/random.h>

#define SALT_BYTES 24

static Weir__UserRecord *record_of(struct cli *cli, const struct user_change *c)
{
	char salt[SALT_BYTES];
	Weir__UserRecord *r;

	if (!str_null(c->password)) {
		ASSERT(getrandom(salt, sizeof(salt), 0) == sizeof(salt));
		return user_record_new(&cli->mem, str_of(c->name), c->mechanism, c->iterations,
				       c->password, (struct str){ salt, sizeof(salt) });
	}
	r = arena_must(&cli->mem, sizeof(*r));
	weir__user_record__init(r);
	r->name = (char *)(uintptr_t)c->name;
	r->mechanism = c->mechanism;
	r->has_removed = r->removed = true;
	return r;
}

const Weir__Request *users_make_request(struct cli *cli, const struct user_change *v, int n)
{
	Weir__AlterUsers *alter = arena_must(&cli->mem, sizeof(*alter));
	Weir__Request *request = arena_must(&cli->mem, sizeof(*request));

	weir__alter_users__init(alter);
	alter->users = arena_must(&cli->mem, (size_t)n * sizeof(*alter->users));
	for (; alter->n_users < (size_t)n; alter->n_users++)
		alter->users[alter->n_users] = record_of(cli, &v[alter->n_users]);
	alter->has_timeout_ms = true;
	alter->timeout_ms = cli_wait_ms(cli);
	/* Of Kafka's tools it only means that nothing is asked. */
	alter->has_force = alter->force = !cli->tool && cli_switch(cli, "force");
	weir__request__init(request);
	request->body_case = WEIR__REQUEST__BODY_ALTER_USERS;
	request->alter_users = alter;
	return request;
}

int users_change(struct cli *cli, const struct user_change *v, int n, const Weir__UserResults **out)
{
	Weir__Response *response;
	int code;

	if ((code = link_call(cli, users_make_request(cli, v, n), "change users", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_USERS ||
	    response->users->n_users != (size_t)n)
		return link_fail_unexpected(cli, "change users");
	*out = response->users;
	if (!cli->tool)
		stale_access_warn_of_brokers(cli);
	return CLI_OK;
}
