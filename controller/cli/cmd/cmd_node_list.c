/* cmd_node_list.c - weir node list. */
#include "controller/cli/commands.h"
#include "controller/cli/model/health.h"
#include "controller/cli/model/node_list.h"

#include <inttypes.h>
#include <stdio.h>

static void print_certificate(struct out *o, const struct listed_node *node)
{
	struct arena *mem = &o->cli->mem;
	int64_t left_ms = node->certificate_left_ms;
	const char *text = "expired";

	if (!node->has_certificate) {
		out_cell(o, node->version && *node->version ? "-" : "unknown", "null");
		return;
	}
	if (left_ms > 0)
		text = arena_printf(mem, "in %s", text_of_duration(o->cli, left_ms)).at;
	else
		o->color = OUT_RED;
	out_cell(o, text, arena_printf(mem, "%" PRId64, left_ms).at);
}

static void print_node(struct out *o, const struct listed_node *node)
{
	static const char *const roles[] = { "broker", "voter", "observer" };

	out_i64(o, node->id);
	out_z(o, *node->host ? node->host : NULL);
	out_z(o, roles[node->role]);
	o->color = node->is_up ? OUT_PLAIN : OUT_RED;
	out_z(o, node->state);
	if (node->version)
		out_z(o, node_list_format_version(node));
	else
		out_cell(o, "unknown", "null");
	out_str(o, node->broker ? node->broker->rack : (struct str){ 0 });
	print_certificate(o, node);
}

static int print_nodes(struct cli *cli, const struct view *v, const struct node_list *list)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_RIGHT },
		{ "HOST", "host", OUT_LEFT },
		{ "ROLE", "role", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "VERSION", "version", OUT_LEFT },
		{ "RACK", "rack", OUT_LEFT },
		{ "CERTIFICATE EXPIRES", "certificate_left_ms", OUT_LEFT },
	};
	const struct listed_node *active = node_list_find(list, v->controller->id, false);
	struct out o;

	out_begin(&o, cli, "NodeList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < list->n; i++)
		print_node(&o, &list->v[i]);
	out_end(&o);
	if (!list->is_current)
		return cli_fail(cli, CLI_UNREACHABLE,
				"no active controller responds: the states are unknown, and nodes "
				"may be missing");
	if (active && active->version && !*active->version)
		fputs("note: the active controller is too old to report other nodes' versions\n",
		      stderr);
	return CLI_OK;
}

int cmd_node_list(struct cli *cli)
{
	struct node_list list;
	struct view v;
	int code;

	if ((code = health_load_fresh_view(cli, METADATA_COMPLETE, &v)))
		return code;
	if (!(code = node_list_load(cli, &v, &list)))
		code = print_nodes(cli, &v, &list);
	view_fini(&v);
	return code;
}
