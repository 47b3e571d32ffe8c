/* messages.c - see messages.h.
 *
 *   begin -> ask_offset: start, end, perhaps a time -> ask_epochs or ask_records -> the answer */
#include "broker/http/messages.h"

#include "broker/http/decoder.h"
#include "common/base/log.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"
#include "kafka/offset_for_leader_epoch.h"

#define EPOCHS_MAX 100 /* the newest ones */
#define COUNT_DEFAULT 20
#define COUNT_MAX 200
#define FETCH_BYTES (1 << 20)
enum { OFFSETS_VERSION = 6, EPOCHS_VERSION = 4, FETCH_VERSION = 12 };
enum { EARLIEST = -2, LATEST = -1, CONSUMER = -1 };
enum { START, END, AT_TIME, OFFSETS };

struct peek {
	struct str topic;
	int32_t number, leader, epoch;
	bool is_of_records; /* which end where a transaction is still open */
	int64_t times[OFFSETS], offsets[OFFSETS];
	int n_times, n_offsets;
	struct web_call *call;
	struct records_json excerpt;
};

static void ask_offset(struct web_request *);

/* code: the leader's, or KERR_NETWORK_EXCEPTION without its answer. */
static void fail(struct web_request *v, int32_t broker, int code)
{
	http_say(v->ask, 503, "Broker %d, the leader, cannot return the partition's data now: %s",
		 broker,
		 code == KERR_KAFKA_STORAGE_ERROR && v->q->shard->broker->object_store
			 ? "its disk or the object store fails; weir cluster check names the cause"
			 : kerr_text(code));
}

static void put_range(struct json *j, const struct peek *p)
{
	json_object(j, NULL);
	json_i64(j, "start", p->offsets[START]);
	json_i64(j, "end", p->offsets[END]);
}

/* ---- epochs ---------------------------------------------------------------------------------- */

/* An epoch begins where the one before it ends.  Before the log's start nothing is known. */
static void told_epochs(struct web_request *v)
{
	struct peek *p = v->work;
	const struct offset_for_leader_epoch_response *out = p->call->response;
	struct writer w;
	struct json j = { .w = &w };

	if (!out || out->n_topics != 1) {
		fail(v, p->leader, KERR_NETWORK_EXCEPTION);
		return;
	}
	writer_init(&w, v->ask->env->bufs, 1 << 12);
	put_range(&j, p);
	json_array(&j, "epochs");
	for (int32_t i = 0; i < out->topics->n_partitions; i++) {
		const struct offset_for_leader_epoch_response_partition *e =
			&out->topics->partitions[i];
		bool is_first = i == p->epoch;

		if (!is_first && (e->error_code != KERR_NONE || e->end_offset < 0 ||
				  (p->offsets[START] > 0 && e->end_offset <= p->offsets[START])))
			continue;
		json_object(&j, NULL);
		json_i64(&j, "epoch", p->epoch - i);
		json_i64(&j, "from", is_first ? 0 : e->end_offset);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	http_reply(v->ask, JSON_TYPE, &w);
}

static void ask_epochs(struct web_request *v, struct peek *p)
{
	struct offset_for_leader_epoch_request *in =
		WEB_SCHEMA_NEW(v, offset_for_leader_epoch_request, 1);
	int32_t n = i32_min(p->epoch, EPOCHS_MAX - 1) + 1;

	in->replica_id = CONSUMER;
	in->n_topics = 1;
	in->topics = WEB_SCHEMA_NEW(v, offset_for_leader_epoch_request_topic, 1);
	in->topics->topic = p->topic;
	in->topics->n_partitions = n;
	in->topics->partitions = WEB_SCHEMA_NEW(v, offset_for_leader_epoch_request_partition, n);
	for (int32_t i = 0; i < n; i++) {
		in->topics->partitions[i].partition = p->number;
		in->topics->partitions[i].leader_epoch = p->epoch - i - 1;
	}
	p->call = web_call_broker(v, p->leader, API_OFFSET_FOR_LEADER_EPOCH, EPOCHS_VERSION, in);
	web_await_calls(v, told_epochs);
}

/* ---- records --------------------------------------------------------------------------------- */

static void fill_records(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	struct peek *p = v->work;
	struct json j = { .w = w };

	put_range(&j, p);
	json_i64(&j, "from", p->excerpt.from);
	json_array(&j, "messages");
	records_json_put(&j, &v->ask->mem, &p->excerpt);
	json_close(&j);
	json_i64(&j, "next", p->excerpt.from);
	json_close(&j);
}

static void told_records(struct web_request *v)
{
	struct peek *p = v->work;
	const struct fetch_response *out = p->call->response;
	const struct fetch_response_partition *got =
		out && out->n_responses == 1 && out->responses->n_partitions == 1
			? out->responses->partitions
			: NULL;

	if (!got || got->error_code != KERR_NONE) {
		fail(v, p->leader, got ? got->error_code : KERR_NETWORK_EXCEPTION);
		return;
	}
	if (got->records.n > 0)
		p->excerpt.batches =
			(struct str){ (const char *)got->records.at, (size_t)got->records.n };
	p->excerpt.aborted = got->aborted_transactions;
	p->excerpt.n_aborted = got->n_aborted_transactions;
	log_info("http", "messages were read over HTTP",
		 F_STR("principal", v->q->caller->who.principal),
		 F_STR("address", v->q->caller->who.host), F_STR("topic", p->topic),
		 F_I64("partition", p->number), F_I64("offset", p->excerpt.from));
	decoder_reply(v, p->topic, &p->excerpt, fill_records);
}

static void ask_records(struct web_request *v, struct peek *p)
{
	struct fetch_request *in = WEB_SCHEMA_NEW(v, fetch_request, 1);
	struct str query = v->ask->request.query;
	int64_t count = i64_min(i64_max(http_number(query, "count", COUNT_DEFAULT), 1), COUNT_MAX);
	int64_t end = p->offsets[END], from = http_number(query, "offset", end - count);

	if (p->n_offsets > AT_TIME)
		from = p->offsets[AT_TIME] < 0 ? end : p->offsets[AT_TIME];
	p->excerpt.from = i64_max(i64_min(from, end), p->offsets[START]);
	p->excerpt.count = count;
	p->excerpt.to = INT64_MAX;
	in->isolation_level = 1;
	in->rack_id = STR("");
	in->n_topics = 1;
	in->topics = WEB_SCHEMA_NEW(v, fetch_request_topic, 1);
	in->topics->topic = p->topic;
	in->topics->n_partitions = 1;
	in->topics->partitions = WEB_SCHEMA_NEW(v, fetch_request_partition, 1);
	in->topics->partitions->partition = p->number;
	in->topics->partitions->fetch_offset = p->excerpt.from;
	in->topics->partitions->partition_max_bytes = FETCH_BYTES;
	p->call = web_call_broker(v, p->leader, API_FETCH, FETCH_VERSION, in);
	web_await_calls(v, told_records);
}

/* ---- offsets --------------------------------------------------------------------------------- */

static void told_offset(struct web_request *v)
{
	struct peek *p = v->work;
	const struct list_offsets_response *out = p->call->response;
	const struct list_offsets_response_partition *got =
		out && out->n_topics == 1 && out->topics->n_partitions == 1
			? out->topics->partitions
			: NULL;

	if (!got || got->error_code != KERR_NONE) {
		fail(v, p->leader, got ? got->error_code : KERR_NETWORK_EXCEPTION);
		return;
	}
	p->offsets[p->n_offsets++] = got->offset;
	if (p->n_offsets < p->n_times)
		ask_offset(v);
	else if (p->is_of_records)
		ask_records(v, p);
	else
		ask_epochs(v, p);
}

static void ask_offset(struct web_request *v)
{
	struct list_offsets_request *in = WEB_SCHEMA_NEW(v, list_offsets_request, 1);
	struct peek *p = v->work;

	in->replica_id = CONSUMER;
	in->isolation_level = p->is_of_records;
	in->n_topics = 1;
	in->topics = WEB_SCHEMA_NEW(v, list_offsets_request_topic, 1);
	in->topics->name = p->topic;
	in->topics->n_partitions = 1;
	in->topics->partitions = WEB_SCHEMA_NEW(v, list_offsets_request_partition, 1);
	in->topics->partitions->partition_index = p->number;
	in->topics->partitions->timestamp = p->times[p->n_offsets];
	p->call = web_call_broker(v, p->leader, API_LIST_OFFSETS, OFFSETS_VERSION, in);
	web_await_calls(v, told_offset);
}

static void begin(struct web_request *v, bool is_of_records)
{
	static const char *const numbers[] = { "count", "offset", "time_ms", NULL };
	int64_t time_ms = http_number(v->ask->request.query, "time_ms", -1);
	struct peek *p = v->work = WEB_REQUEST_NEW(v, struct peek);
	int32_t n;
	const struct image_topic *t =
		web_request_partition(v, is_of_records ? ACL_READ : ACL_DESCRIBE, &n);

	if (!t || http_refuses_numbers(v->ask, numbers))
		return;
	*p = (struct peek){ .topic = t->name,
			    .number = n,
			    .leader = image_partition(t, n)->leader,
			    .epoch = image_partition(t, n)->leader_epoch,
			    .is_of_records = is_of_records,
			    .times = { EARLIEST, LATEST, time_ms },
			    .n_times = time_ms < 0 ? AT_TIME : OFFSETS };
	if (p->leader < 0)
		http_say(v->ask, 503, "The partition has no leader: weir topics find --offline");
	else
		ask_offset(v);
}

void messages_get_epochs(struct web_request *v)
{
	begin(v, false);
}

void messages_get(struct web_request *v)
{
	if (v->shard->broker->conf->http_messages)
		begin(v, true);
	else
		http_say(v->ask, 403,
			 "This broker shows no messages: http.messages.enable is false.");
}
