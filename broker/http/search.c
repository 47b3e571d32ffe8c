/* search.c - see search.h. */
#include "broker/http/search.h"

#include "broker/http/decoder.h"
#include "broker/http/offset_ranges.h"
#include "common/base/log.h"
#include "kafka/apis.h"

#define FETCH_VERSION 12
#define FETCH_BYTES (4 << 20) /* of all ranges together */
#define RANGE_BYTES_MAX (1 << 20)
#define COUNT_DEFAULT 100
#define COUNT_MAX 500

struct search {
	const struct image_topic *topic;
	struct records_json page;
	struct offset_range ranges[OFFSET_RANGES_MAX];
	struct web_call *calls[OFFSET_RANGES_MAX]; /* of each range's leader; NULL: it has none */
	int n;
};

static int32_t get_leader(const struct search *s, int range)
{
	return image_partition(s->topic, s->ranges[range].partition)->leader;
}

/* Fetches the range `first`, and the later ones that have the same leader. */
static void send_fetch(struct web_request *v, struct search *s, int first)
{
	struct fetch_request *in = WEB_SCHEMA_NEW(v, fetch_request, 1);
	struct fetch_request_topic *t = WEB_SCHEMA_NEW(v, fetch_request_topic, 1);
	int32_t leader = get_leader(s, first);
	struct web_call *call;

	in->isolation_level = 1;
	in->rack_id = STR("");
	in->topics = t;
	in->n_topics = 1;
	t->topic = s->topic->name;
	t->partitions = WEB_SCHEMA_NEW(v, fetch_request_partition, s->n);
	for (int i = first; i < s->n; i++) {
		struct fetch_request_partition *p = &t->partitions[t->n_partitions];

		if (get_leader(s, i) != leader)
			continue;
		t->n_partitions++;
		p->partition = s->ranges[i].partition;
		p->fetch_offset = s->ranges[i].from;
		p->partition_max_bytes = i32_min(FETCH_BYTES / s->n, RANGE_BYTES_MAX);
	}
	call = web_call_broker(v, leader, API_FETCH, FETCH_VERSION, in);
	for (int i = first; i < s->n; i++)
		if (get_leader(s, i) == leader)
			s->calls[i] = call;
}

static struct fetch_response_partition *find_fetched(const struct search *s, int range)
{
	const struct fetch_response *out = s->calls[range] ? s->calls[range]->response : NULL;

	for (int32_t i = 0; out && out->n_responses == 1 && i < out->responses->n_partitions; i++)
		if (out->responses->partitions[i].partition_index == s->ranges[range].partition)
			return &out->responses->partitions[i];
	return NULL;
}

/* `page` carries the budgets from one range to the next. */
static void put_range(struct json *j, struct web_request *v, int i, struct records_json *page)
{
	const struct search *s = v->work;
	const struct offset_range *range = &s->ranges[i];
	struct fetch_response_partition *got = find_fetched(s, i);
	int code = got           ? got->error_code
		   : s->calls[i] ? KERR_NETWORK_EXCEPTION
				 : KERR_LEADER_NOT_AVAILABLE;

	page->from = range->from;
	page->to = range->to;
	json_object(j, NULL);
	json_i64(j, "partition", range->partition);
	json_array(j, "messages");
	if (got && code == KERR_NONE) {
		page->batches = (struct str){ (const char *)got->records.at,
					      (size_t)i32_max(got->records.n, 0) };
		page->aborted = got->aborted_transactions;
		page->n_aborted = got->n_aborted_transactions;
		records_json_put(j, &v->ask->mem, page);
	}
	json_close(j);
	json_i64(j, "next", i64_min(page->from, range->to));
	if (code != KERR_NONE)
		json_str(j, "error", str_of(kerr_text(code)));
	json_close(j);
}

static void fill_matches(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	const struct search *s = v->work;
	struct records_json page = s->page;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_array(&j, "partitions");
	for (int i = 0; i < s->n; i++)
		put_range(&j, v, i, &page);
	json_close(&j);
	json_i64(&j, "scanned", page.n_scanned);
	if (page.decoding.is_on)
		json_i64(&j, "undecoded", page.n_undecoded);
	json_close(&j);
}

static void on_fetched(struct web_request *v)
{
	struct search *s = v->work;

	log_info("http", "messages were read over HTTP",
		 F_STR("principal", v->q->caller->who.principal),
		 F_STR("address", v->q->caller->who.host), F_STR("topic", s->topic->name),
		 F_STR("ranges", http_text(&v->ask->mem, v->ask->request.query, "ranges")));
	decoder_reply(v, s->topic->name, &s->page, fill_matches);
}

static bool has_partitions(const struct search *s)
{
	for (int i = 0; i < s->n; i++)
		if (s->ranges[i].partition >= s->topic->n_partitions)
			return false;
	return true;
}

void search_get(struct web_request *v)
{
	static const char *const numbers[] = { "count", NULL };
	struct search *s = v->work = WEB_REQUEST_NEW(v, struct search);
	struct http_ask *a = v->ask;
	const struct image_topic *t;

	if (!v->shard->broker->conf->http_messages) {
		http_say(a, 403, "This broker shows no messages: http.messages.enable is false.");
		return;
	}
	if (!(t = web_request_topic(v, ACL_READ)) || http_refuses_numbers(a, numbers))
		return;
	s->topic = t;
	s->page.text = http_text(&a->mem, a->request.query, "text");
	s->page.count = http_number(a->request.query, "count", COUNT_DEFAULT);
	s->page.count = i64_min(i64_max(s->page.count, 1), COUNT_MAX);
	s->n = offset_ranges_parse(http_text(&a->mem, a->request.query, "ranges"), s->ranges);
	if (s->n == 0) {
		http_say(a, 400,
			 "the request must name 1 to %d different partitions: "
			 "ranges=PARTITION:FROM-TO,...",
			 OFFSET_RANGES_MAX);
		return;
	}
	if (!has_partitions(s)) {
		http_say(a, 404, "The topic has no such partition.");
		return;
	}
	for (int i = 0; i < s->n; i++)
		if (!s->calls[i] && get_leader(s, i) >= 0)
			send_fetch(v, s, i);
	web_await_calls(v, on_fetched);
}
