/* visibility.c - see visibility.h. */
#include "broker/api/security/visibility.h"

#include "broker/client/authz.h"
#include "common/base/text.h"
#include "common/meta/health/findings.h"
#include "kafka/weir_mirror_status.h"

#include <ctype.h>

/* Only a wildcard matches the empty name; then only a DENY can take a name away. */
bool visibility_allows_all(const struct req *q, enum acl_op op, enum acl_type type)
{
	const struct meta_rows *acls = q->image ? q->image->acls : NULL;
	bool by_default = q->shard->broker->conf->allow_everyone; /* then any ACL can */

	if (!authz_allows(q, op, type, STR("")))
		return false;
	for (int32_t i = 0; authz_applies(q) && acls && i < acls->n; i++) {
		const struct acl *a = acl_at(acls, i);

		if (a->type == type && (by_default || a->permission == ACL_DENY) &&
		    !authz_allows(q, op, type, a->resource))
			return false;
	}
	return true;
}

bool visibility_is_complete(const struct req *q, enum acl_type type)
{
	return visibility_allows_all(q, ACL_DESCRIBE, type);
}

bool visibility_shows_patterns(const struct req *q)
{
	return authz_allows(q, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER) ||
	       visibility_is_complete(q, ACL_TOPIC);
}

/* Tries the word, and its parts before a dash or period: "orders-0." ends a sentence. */
static bool hides_word(const struct req *q, struct str word, bool is_name)
{
	for (struct str part = word; q->image && part.n > 0; part.n--)
		if ((part.n == word.n || strchr("-.", word.at[part.n])) &&
		    image_topic_named(q->image, part)) {
			if (!authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, part))
				return true;
			break;
		}
	return is_name && !authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, word);
}

bool visibility_hides_text(const struct req *q, struct str text)
{
	for (size_t at = 0, end; authz_applies(q) && at < text.n; at = end + 1) {
		struct str before = { text.at, at };
		bool is_name = str_has_suffix(before, STR("topic ")) &&
			       !str_has_suffix(before, STR(" a topic ")) &&
			       !str_has_suffix(before, STR("the topic "));

		end = at;
		while (end < text.n &&
		       (isalnum((unsigned char)text.at[end]) || strchr("._-", text.at[end])))
			end++;
		if (end > at && hides_word(q, (struct str){ text.at + at, end - at }, is_name))
			return true;
	}
	return false;
}

void visibility_filter_mirror_status(const struct req *q, struct weir_mirror_status_response *r)
{
	int32_t n = 0;

	for (int32_t i = 0; i < r->n_topics; i++)
		if (authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, r->topics[i].name))
			r->topics[n++] = r->topics[i];
	r->n_topics = n;
	for (int32_t i = 0; i < r->n_managed; i++)
		for (int32_t k = 0; k < r->managed[i].n_notes; k++) {
			struct weir_mirror_status_response_note *note = &r->managed[i].notes[k];

			if (visibility_hides_text(q, note->subject) ||
			    visibility_hides_text(q, note->text)) {
				note->subject = STR("");
				note->text = STR(VISIBILITY_REDACTED);
			}
		}
}

static void redact_text(const struct req *q, char **text)
{
	static char redacted[] = VISIBILITY_REDACTED;

	if (visibility_hides_text(q, str_of(*text)))
		*text = redacted;
}

static void redact_topics(const struct req *q, Weir__NodeFindings *all)
{
	for (size_t i = 0; all && i < all->n_items; i++)
		for (size_t k = 0; k < all->items[i]->n_details; k++)
			redact_text(q, &all->items[i]->details[k]);
}

static void redact_finding(struct req *q, Weir__NodeFinding *f, const char *summary)
{
	struct str principal = q->caller->who.principal;

	if (!f || f->n_details == 0 || f->grade == GRADE_OK)
		return;
	f->details[0] =
		(char *)(uintptr_t)arena_printf(&q->arena, "%s; ACLs hide the details from %.*s",
						summary, (int)principal.n, principal.at)
			.at;
	f->n_details = 1;
	f->count = 1;
}

void visibility_redact_findings(struct req *q, Weir__ControllerState *m)
{
	if (!authz_allows(q, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_THE_CLUSTER))
		redact_finding(q, findings_get(m->findings, CHECK_SETTINGS),
			       "the brokers differ in an option");
	if (visibility_is_complete(q, ACL_TRANSACTIONAL_ID) && visibility_is_complete(q, ACL_TOPIC))
		return;
	redact_topics(q, m->findings);
	for (size_t i = 0; i < m->n_brokers; i++) {
		Weir__BrokerCondition *c = m->brokers[i]->condition;

		if (!c)
			continue;
		redact_text(q, &c->uncompacted_first);
		redact_text(q, &c->rotten_first);
		redact_topics(q, c->findings);
		redact_topics(q, c->client_findings);
		redact_finding(q, findings_get(c->client_findings, CHECK_TRANSACTIONS),
			       arena_printf(&q->arena,
					    "broker %d coordinates a transaction that "
					    "blocks read_committed consumers",
					    m->brokers[i]->id)
				       .at);
	}
}
