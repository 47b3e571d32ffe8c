/* coordinator_lookup.c - see coordinator_lookup.h.  Each key has its own request, because Kafka
 * before 3.0 takes no more, and the requests are pipelined. */
#include "controller/cli/client/coordinator_lookup.h"

#include "common/wire/kerr.h"

#define FIND_VERSION 3
#define KEY_BYTES_MAX INT16_MAX

struct coordinator *coordinator_new(struct cli *cli, enum coordinator_kind kind, struct str key)
{
	struct coordinator *c = arena_must(&cli->mem, sizeof(*c));

	*c = (struct coordinator){ .kind = kind, .key = key, .id = ROUTES_NO_BROKER };
	return c;
}

static struct kafka_call build_lookup(struct cli *cli, const struct coordinator *c)
{
	struct find_coordinator_request *in = arena_must(&cli->mem, sizeof(*in));

	*in = (struct find_coordinator_request){ .key = c->key, .key_type = (int8_t)c->kind };
	return requests_make_call(API_FIND_COORDINATOR, FIND_VERSION, in,
				  schema_new(&find_coordinator_response_schema, &cli->mem, 1));
}

static void read_lookup(struct cli *cli, struct coordinator *c, const struct kafka_call *call)
{
	const struct find_coordinator_response *out = call->out;

	routes_learn_coordinators(cluster_get_routes(cli), call->version, out);
	c->error = out->error_code;
	c->message = out->error_message;
	if (!c->error)
		c->id = out->node_id;
}

/* The first request finds a broker that responds, and the others follow it there.  Returns the
 * number of responses. */
static int send_lookups(struct cli *cli, struct cluster_part *v, int n)
{
	struct cluster_parts rest = { .v = v + 1, .n = n - 1 };

	v[0] = (struct cluster_part){ .broker = CLUSTER_ANY_BROKER, .call = v[0].call };
	if (cluster_send(cli, &v[0], CLUSTER_REQUEST_MS))
		return 0;
	for (int i = 1; i < n; i++)
		v[i].to = v[0].to;
	cluster_send_each(cli, &rest, CLUSTER_REQUEST_MS);
	return n - rest.n_failed;
}

void coordinator_find_all(struct cli *cli, struct coordinator *const *all, int n_all)
{
	struct cluster_part *parts = arena_must(&cli->mem, sizeof(*parts) * ((size_t)n_all + 1));
	struct coordinator **wanted = arena_must(&cli->mem, sizeof(*wanted) * ((size_t)n_all + 1));
	int n = 0, n_done = 0, n_new;

	for (int i = 0; i < n_all; i++) {
		bool fits = all[i]->key.n <= KEY_BYTES_MAX;

		all[i]->error = fits ? KERR_NETWORK_EXCEPTION : KERR_INVALID_REQUEST;
		all[i]->message = (struct str){ 0 };
		if (fits) {
			parts[n].call = build_lookup(cli, all[i]);
			wanted[n++] = all[i];
		}
	}
	while (n_done < n && (n_new = send_lookups(cli, parts + n_done, n - n_done)) > 0)
		n_done += n_new;
	for (int i = 0; i < n_done; i++)
		read_lookup(cli, wanted[i], &parts[i].call);
}

int coordinator_check_found(struct cli *cli, const struct coordinator *c)
{
	const char *noun = c->kind == COORDINATOR_OF_GROUP ? "group" : "transactional id";

	if (c->id != ROUTES_NO_BROKER)
		return CLI_OK;
	if (c->key.n > KEY_BYTES_MAX)
		return cli_fail(cli, CLI_USAGE,
				"the name has %zu bytes, but the limit for a %s is %d", c->key.n,
				noun, KEY_BYTES_MAX);
	if (c->error == KERR_NETWORK_EXCEPTION)
		return cli_fail(cli, CLI_UNREACHABLE, "no broker returned the coordinator of %s %s",
				noun, cli_z(cli, c->key));
	if (c->error == KERR_GROUP_AUTHORIZATION_FAILED ||
	    c->error == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
		return cli_fail(cli, CLI_DENIED, "the ACLs do not allow describing %s %s (%s)",
				noun, cli_z(cli, c->key), kerr_name(c->error));
	cli_fail_code(cli, c->error, c->message, "%s %s has no coordinator", noun,
		      cli_z(cli, c->key));
	return CLI_UNREACHABLE;
}
