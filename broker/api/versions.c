/* versions.c - ApiVersions(18): the rows of table.c.
 *
 * A version we do not know is answered in version 0 with UNSUPPORTED_VERSION and the list, so that
 * a newer client finds out what to speak (KIP-511). */
#include "broker/api/versions.h"

#include "broker/api/admin/stalled_producers.h"
#include "broker/api/handlers.h"
#include "broker/client/client_label.h"
#include "common/meta/as_kafka.h"
#include "kafka/apis.h"

static bool is_software(struct str);
static bool is_meant(const struct req *, const struct api_versions_request *);
static void fill(struct req *, struct api_versions_response *);
static enum api_ret handle_unsupported(struct req *);

static const struct api unsupported = { API_API_VERSIONS, 0, 0, API_OVERLAPS, handle_unsupported };

enum api_ret handle_api_versions(struct req *q)
{
	const struct api_versions_request *in = q->in;
	struct api_versions_response *out = q->out;

	stalled_producers_note_software(q, in->client_software_name);
	if (q->head.api_version >= 3 &&
	    (!is_software(in->client_software_name) || !is_software(in->client_software_version)))
		out->error_code = KERR_INVALID_REQUEST;
	else if (!is_meant(q, in))
		out->error_code = KERR_REBOOTSTRAP_REQUIRED;
	else
		fill(q, out);
	if (out->error_code != KERR_INVALID_REQUEST)
		client_label_set_software(q, in->client_software_name, in->client_software_version);
	return API_DONE;
}

static bool is_alnum(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/* KIP-511: letters, digits, dots and dashes, the last two not at an end. */
static bool is_software(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (!is_alnum(s.at[i]) &&
		    (i == 0 || i + 1 == s.n || (s.at[i] != '.' && s.at[i] != '-')))
			return false;
	return s.n > 0;
}

/* KIP-1242: an address may have passed to another broker, or another cluster, since the client
 * learnt it. */
static bool is_meant(const struct req *q, const struct api_versions_request *in)
{
	const struct broker *b = q->shard->broker;

	return str_null(in->cluster_id) || in->node_id < 0 ||
	       (in->node_id == b->conf->node_id && str_eq(in->cluster_id, str_of(b->cluster_id)));
}

/* Clients use the telemetry APIs by themselves as soon as they see them, so they see them only
 * while there is a subscription. */
static bool is_announced(const struct api *row, const struct image *im)
{
	if (row->key == API_GET_TELEMETRY_SUBSCRIPTIONS || row->key == API_PUSH_TELEMETRY)
		return im && im->n_subscriptions > 0;
	return row->flags != API_HIDDEN;
}

static void fill(struct req *q, struct api_versions_response *out)
{
	int n_rows;
	const struct api *rows = api_rows(&n_rows);

	out->api_keys = schema_new(&api_versions_response_api_schema, &q->arena, n_rows);
	for (int i = 0; i < n_rows; i++) {
		const struct kafka_api *wire = api_find(rows[i].key);
		if (!is_announced(&rows[i], q->shard->image))
			continue;
		/* As Kafka does: Produce 0 to 2 are announced for old clients that probe for them
		 * (KAFKA-18659), though a real one closes its connection; of others the oldest
		 * versions are served, not announced. */
		out->api_keys[out->n_api_keys++] = (struct api_versions_response_api){
			.api_key = rows[i].key,
			.min_version = wire->advertised_min,
			.max_version = rows[i].max,
		};
	}
	features_as_kafka(q->shard->image, q->head.api_version, &q->arena, out);
}

enum err versions_unsupported(struct req *q)
{
	q->head.api_version = 0;
	q->api = &unsupported;
	q->wire = api_find(API_API_VERSIONS);
	q->out = arena_must(&q->arena, q->wire->response->size);
	schema_init(q->wire->response, q->out);
	return ERR_OK;
}

static enum api_ret handle_unsupported(struct req *q)
{
	struct api_versions_response *out = q->out;

	fill(q, out);
	out->error_code = KERR_UNSUPPORTED_VERSION;
	return API_DONE;
}
