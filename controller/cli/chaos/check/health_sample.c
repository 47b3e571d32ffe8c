/* health_sample.c - see health_sample.h. */
#include "controller/cli/chaos/check/health_sample.h"

#include "common/base/json_read.h"

#define ALARM_BYTES 600

const char *const health_subject_names[N_SUBJECTS] = { "writes", "reads", "commits", "cluster" };

static struct str get_text(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_TEXT ? v->text : STR("");
}

static bool has_text(const struct json_value *object, const char *key, const char *text)
{
	return str_eq(get_text(object, key), str_of(text));
}

static bool has_zero(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_INT && v->number == 0;
}

static const struct json_value *get_first_finding(const struct json_value *root)
{
	const struct json_value *findings = json_member(root, "findings");

	return findings ? findings->first : NULL;
}

/* Whether a release without the key "writes" prints "writes blocked: no" for this state. */
static bool says_writes_unblocked(const struct json_value *root)
{
	for (const struct json_value *f = get_first_finding(root); f; f = f->next)
		if (has_text(f, "check", "connections") || has_text(f, "check", "hung leaders") ||
		    (has_text(f, "check", "disks") && has_text(f, "result", "critical")))
			return false;
	return has_zero(root, "offline") && has_zero(root, "under_min_isr") &&
	       !has_text(root, "verdict", "UNKNOWN");
}

static enum history_outcome read_claim(const struct json_value *root, enum health_subject subject,
				       bool is_healthy)
{
	const char *key = health_subject_names[subject];

	if (has_text(root, key, "failed"))
		return HISTORY_FAILED;
	if (json_member(root, key))
		return has_text(root, key, "ok") ? HISTORY_OK : HISTORY_UNKNOWN;
	if (is_healthy || (subject == SUBJECT_WRITES && says_writes_unblocked(root)))
		return HISTORY_OK;
	return HISTORY_UNKNOWN;
}

static struct str describe_alarm(struct arena *mem, const struct json_value *root)
{
	struct text t;

	text_init(&t, arena_must(mem, ALARM_BYTES), ALARM_BYTES);
	text_str(&t, get_text(root, "verdict"));
	for (const struct json_value *f = get_first_finding(root); f; f = f->next) {
		text_str(&t, STR("; "));
		text_str(&t, get_text(f, "check"));
		text_str(&t, STR(": "));
		text_str(&t, get_text(f, "detail"));
	}
	return (struct str){ t.at, t.n };
}

bool health_sample_parse(struct arena *mem, struct str json, struct health_sample *sample)
{
	const struct json_value *healthy;
	struct json_value *root;
	bool has_alarm;
	size_t at;

	sample->alarm = STR("");
	for (int i = 0; i < N_SUBJECTS; i++)
		sample->claims[i] = HISTORY_UNKNOWN;
	if (json_read(mem, json, &root, &at) || !(healthy = json_member(root, "healthy")) ||
	    healthy->kind != JSON_BOOL)
		return false;
	has_alarm = !healthy->number;
	for (enum health_subject i = 0; i < SUBJECT_CLUSTER; i++) {
		sample->claims[i] = read_claim(root, i, healthy->number);
		has_alarm |= sample->claims[i] == HISTORY_FAILED;
	}
	sample->claims[SUBJECT_CLUSTER] = has_alarm ? HISTORY_FAILED : HISTORY_OK;
	if (has_alarm)
		sample->alarm = describe_alarm(mem, root);
	return true;
}
