/* health_services.c - whether clients can write, read and commit offsets now.
 *
 * Metadata can prove that they cannot.  Only the brokers' observations show that they can. */
#include "common/meta/health/health.h"

const char *const health_service_names[SERVICES] = { "writes", "reads", "commits" };

const char *health_format_outcome(enum grade grade)
{
	return grade == GRADE_OK ? "ok" : grade == GRADE_UNKNOWN ? "unknown" : "failed";
}

static enum grade get_grade(const struct health *h, const char *check, enum grade if_absent)
{
	for (int i = 0; i < h->n; i++)
		if (strcmp(h->v[i].check, check) == 0)
			return h->v[i].grade;
	return if_absent;
}

/* A client that cannot connect or authenticate leaves no request for a broker to observe. */
static enum grade judge_access(const struct health *h)
{
	static const char *const blocking[] = { "brokers", "connections" };
	static const char *const doubtful[] = { "certificates", "token keys", "disk latency" };

	for (size_t i = 0; i < ARRAY_LEN(blocking); i++)
		if (get_grade(h, blocking[i], GRADE_OK) == GRADE_CRITICAL)
			return GRADE_CRITICAL;
	for (size_t i = 0; i < ARRAY_LEN(doubtful); i++)
		if (get_grade(h, doubtful[i], GRADE_OK) == GRADE_CRITICAL)
			return GRADE_UNKNOWN;
	if (h->evidence[SOURCE_BROKERS].gap || get_grade(h, "peers", GRADE_OK) != GRADE_OK ||
	    get_grade(h, "reachability", GRADE_OK) != GRADE_OK)
		return GRADE_UNKNOWN;
	return GRADE_OK;
}

static enum grade judge_service(const struct health *h, enum node_check check, bool is_refused)
{
	enum grade observed = get_grade(h, node_checks[check].name, GRADE_UNKNOWN);

	if (is_refused)
		return GRADE_CRITICAL;
	return grade_combine(judge_access(h), observed == GRADE_WARNING ? GRADE_OK : observed);
}

void health_judge_services(const struct image *im, struct health *h)
{
	struct census offsets = census_count_topic(im, STR("__consumer_offsets"));
	bool is_unserved = h->parts.offline > 0 ||
			   get_grade(h, "hung leaders", GRADE_OK) == GRADE_CRITICAL ||
			   get_grade(h, "serving", GRADE_OK) == GRADE_CRITICAL;

	h->services[SERVICE_WRITES] = judge_service(h, CHECK_WRITES, is_unserved || h->is_refusing);
	h->services[SERVICE_READS] = judge_service(h, CHECK_SERVING, is_unserved);
	if (get_grade(h, node_checks[CHECK_REMOTE_READS].name, GRADE_OK) != GRADE_OK)
		h->services[SERVICE_READS] =
			grade_combine(h->services[SERVICE_READS], GRADE_UNKNOWN);
	h->services[SERVICE_COMMITS] =
		judge_service(h, CHECK_COMMITS, offsets.offline + offsets.under_min > 0);
	/* A coordinator reports failures only after seconds, and forgets them when it restarts. */
	if (h->lacks_reserve)
		h->services[SERVICE_COMMITS] =
			grade_combine(h->services[SERVICE_COMMITS], GRADE_UNKNOWN);
}
