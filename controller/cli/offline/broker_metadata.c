/* broker_metadata.c - see broker_metadata.h.  Brokers receive only committed records, so the broker
 * with the highest offset has everything that the others have. */
#include "controller/cli/offline/broker_metadata.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/client/view.h"

#include <stdio.h>

#define ANSWER_MS 5000

static enum err request_piece(struct cli *cli, const struct image_broker *b,
			      Weir__ReadSnapshot *piece, struct weir_control_response *said)
{
	/* With an address, the request is also sent when the metadata comes from --saved. */
	struct cluster_part part = { .to = cluster_find_address(cli, b->id) };
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_READ_KNOWN;
	request.read_known = piece;
	part.call = requests_build_control(&cli->mem, &request, said);
	return part.to.port ? cluster_send(cli, &part, ANSWER_MS) : ERR_NOT_FOUND;
}

/* NULL: it is silent, of an older version or of another cluster. */
static const Weir__Snapshot *ask_head(struct cli *cli, const struct image_broker *b,
				      const char *cluster_id, Weir__ReadSnapshot *request,
				      bool *has_image)
{
	struct weir_control_response said;
	Weir__Response *m;

	if (request_piece(cli, b, request, &said) || said.payload.n == 0)
		return NULL;
	m = requests_unpack_control(&cli->mem, &said, WEIR__RESPONSE__BODY_SNAPSHOT);
	if (!m || !m->snapshot->seen || !m->snapshot->cluster_id ||
	    strcmp(m->snapshot->cluster_id, cluster_id) != 0)
		return NULL;
	*has_image = !said.error_code;
	return m->snapshot;
}

enum broker_memory broker_read_position(struct cli *cli, const struct image_broker *b,
					const char *cluster_id, struct history_position *out)
{
	Weir__ReadSnapshot first = WEIR__READ_SNAPSHOT__INIT;
	bool has_image;
	const Weir__Snapshot *head = ask_head(cli, b, cluster_id, &first, &has_image);

	*out = head ? history_position_read(head->seen) : (struct history_position){ 0 };
	return !head ? BROKER_SILENT : has_image ? BROKER_HAS_IMAGE : BROKER_RESTARTED;
}

int32_t broker_claim_recovery(struct cli *cli, const struct image_broker *b, const char *cluster_id,
			      int32_t controller, bool replaces)
{
	Weir__ReadSnapshot claim = WEIR__READ_SNAPSHOT__INIT;
	const Weir__Snapshot *head;
	bool has_image;

	claim.has_recovers = claim.has_replaces_recovered = true;
	claim.recovers = controller;
	claim.replaces_recovered = replaces;
	head = ask_head(cli, b, cluster_id, &claim, &has_image);
	return head && head->has_recovered ? head->recovered : controller;
}

/* *out NULL: it does not answer, has no image, or is too old to know the request. */
static int ask_piece(struct cli *cli, const struct image_broker *b, Weir__ReadSnapshot *piece,
		     Weir__Snapshot **out)
{
	struct weir_control_response said;
	Weir__Response *m;

	*out = NULL;
	if (request_piece(cli, b, piece, &said) || said.error_code == KERR_BROKER_NOT_AVAILABLE ||
	    said.error_code == KERR_INVALID_REQUEST)
		return CLI_OK;
	if (said.error_code)
		return cli_fail_code(cli, said.error_code, said.error_message,
				     "read the metadata of broker %d", b->id);
	m = requests_unpack_control(&cli->mem, &said, WEIR__RESPONSE__BODY_SNAPSHOT);
	if (!m || !m->snapshot->cluster_id || (m->snapshot->more && m->snapshot->n_records == 0))
		return cli_fail(cli, CLI_FAILED, "the response of broker %d is invalid", b->id);
	if (m->status->hidden)
		return cli_fail(cli, CLI_DENIED,
				"%s is not authorized to describe all metadata, and the rest would "
				"be lost: authenticate as one of super.users",
				m->status->hidden->principal);
	*out = m->snapshot;
	return CLI_OK;
}

struct reading {
	struct cli *cli;
	const struct recover *dir;
	struct broker_metadata *best;
	bool has_answers; /* some broker has an image of the directory's cluster */
};

/* A broker that has followed a restored controller may have a high offset, and knows no more than
 * that controller's directory. */
static bool is_better(struct reading *r, const Weir__Snapshot *first)
{
	const struct image *own = r->dir->image;
	enum history_verdict verdict;

	if (r->best->image && r->best->image->offset >= first->offset)
		return false;
	if (!own || own->n_brokers == 0)
		return true;
	if (strcmp(first->cluster_id, r->dir->home.cluster_id) != 0)
		return false;
	r->has_answers = true;
	verdict = history_judge(own, history_position_read(first->seen));
	return verdict != HISTORY_CONTINUES && verdict != HISTORY_RECOVERED;
}

static int read_broker(struct reading *r, const struct image_broker *b)
{
	Weir__ReadSnapshot next = WEIR__READ_SNAPSHOT__INIT;
	Weir__Snapshot *piece;
	struct image *im;
	int code = ask_piece(r->cli, b, &next, &piece);

	if (code || !piece || !is_better(r, piece))
		return code;
	image_put(r->best->image);
	*r->best = (struct broker_metadata){ im = image_new(), piece->cluster_id };
	im->offset = piece->offset;
	for (next.has_from = true; piece && piece->offset == im->offset;) {
		for (size_t i = 0; i < piece->n_records; i++, next.from++)
			if (image_apply(im, piece->records[i]))
				return cli_fail(r->cli, CLI_FAILED,
						"broker %d has metadata that this weir cannot "
						"read: use the weir of the broker's version",
						b->id);
		if (!piece->more || (code = ask_piece(r->cli, b, &next, &piece)))
			return code;
	}
	return cli_fail(
		r->cli, CLI_UNREACHABLE,
		"broker %d stopped, or heard from a controller, while its metadata was being read",
		b->id);
}

int broker_metadata_read(struct cli *cli, const struct image_broker *b, struct broker_metadata *out)
{
	static const struct recover no_directory;
	int code = read_broker(&(struct reading){ cli, &no_directory, out, false }, b);

	if (code || out->image)
		return code;
	return cli_fail(cli, CLI_UNREACHABLE, "broker %d stopped responding: run the command again",
			b->id);
}

static int read_brokers(struct reading *r, struct image *list)
{
	int code = CLI_OK;

	image_get(list); /* it may be the best one so far, and be replaced */
	cluster_set_image(r->cli, list);
	silent_brokers_detect(r->cli, BROKERS_REGISTERED, ANSWER_MS);
	for (int32_t i = 0; i < list->n_brokers && !code; i++)
		code = read_broker(r, list->brokers[i]);
	image_put(list);
	return code;
}

/* An old directory may lack brokers or have old addresses, so its list is only the start. */
int broker_metadata_load(struct cli *cli, const struct recover *dir, struct broker_metadata *out)
{
	struct reading r = { cli, dir, out, false };
	int code = dir->image ? read_brokers(&r, dir->image) : CLI_OK;
	struct view v;

	if (!code && out->image) {
		code = read_brokers(&r, out->image);
	} else if (!code && !r.has_answers && !(code = view_load(cli, &v))) {
		code = read_brokers(&r, v.image);
		view_fini(&v);
	}
	if (code || out->image)
		return code;
	if (r.has_answers)
		return cli_fail(cli, CLI_UNSAFE,
				"%s is not empty and has all the metadata that the running brokers "
				"have: start its controller, or recover without --from-brokers",
				dir->dir);
	return cli_fail(
		cli, CLI_UNREACHABLE,
		"no broker returned metadata%s: only a broker that has been running since a "
		"controller was last up has it. If there is none, recover from a "
		"controller's directory or with --saved FILE",
		dir->image && dir->image->n_brokers ? " of this directory's cluster" : "");
}
