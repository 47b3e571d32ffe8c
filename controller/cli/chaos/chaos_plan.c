/* chaos_plan.c - see chaos_plan.h. */
#include "controller/cli/chaos/chaos_plan.h"

#include "common/base/conf/properties.h"
#include "common/meta/config/kafka_options.h"
#include "controller/cli/base/times.h"
#include "controller/cli/chaos/workload/workload.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#define DAY_MS 86400000
#define SHOWN_BYTES 60 /* of the user's text in a message */
#define SUGGEST_DISTANCE 3
#define REASSIGNMENT (1u << 31) /* beside enum workload_kind: the runner does it */

static const char defaults[] = "description=\nduration=60s\nrounds=0\nbrokers=3\ncontrollers=3\n"
			       "workloads=idempotent,transactions,groups,compaction\n"
			       "rate=500\nacks=all\npartitions=3\ntargets=any\n"
			       "fault.duration=1s..3s\nquiet.duration=1s..2s\n"
			       "recovery.timeout=60s\nhook.timeout=60s\n";

struct parser {
	struct arena *mem;
	struct chaos_plan *plan;
	struct text *why;
	struct property at;
	struct property faults; /* parsed last, because it names hooks */
	uint32_t seen;          /* bits of the rows of `keys` */
};

static bool reject(struct parser *p, const char *fmt, ...) printf_like(2, 3);
static bool reject(struct parser *p, const char *fmt, ...)
{
	char sentence[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(sentence, sizeof(sentence), fmt, ap);
	va_end(ap);
	if (p->at.line)
		text_printf(p->why, "line %d: ", p->at.line);
	if (p->at.key.n) {
		text_shown(p->why,
			   (struct str){ p->at.key.at, size_min(p->at.key.n, SHOWN_BYTES) });
		text_str(p->why, STR(": "));
	}
	text_shown(p->why, str_of(sentence));
	return false;
}

static int clip_length(struct str s)
{
	return (int)size_min(s.n, SHOWN_BYTES);
}

static const char *copy_text(struct parser *p, struct str s)
{
	return arena_printf(p->mem, "%.*s", (int)s.n, s.at).at;
}

static const char *copy_lowercase(struct parser *p, struct str s)
{
	char *copy = arena_must(p->mem, s.n + 1);

	for (size_t i = 0; i < s.n; i++)
		copy[i] = (char)tolower((unsigned char)s.at[i]);
	return copy;
}

/* Commas, semicolons and blanks all separate the words of a list. */
static bool next_word(struct str *rest, struct str *word)
{
	static const char separators[] = ",; \t";
	size_t begin = 0, end;

	while (begin < rest->n && strchr(separators, rest->at[begin]))
		begin++;
	for (end = begin; end < rest->n && !strchr(separators, rest->at[end]);)
		end++;
	if (end == begin)
		return false;
	*word = (struct str){ rest->at + begin, end - begin };
	*rest = (struct str){ rest->at + end, rest->n - end };
	return true;
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool parse_time(struct parser *p, struct str text, int64_t *out_ms)
{
	const char *amount = copy_lowercase(p, text = str_trim(text));

	if (time_read_amount_or_seconds(amount, out_ms) && *out_ms <= DAY_MS)
		return true;
	return reject(p, "\"%.*s\" is not a time of at most a day: write 500ms, 30s, 2m or 3h",
		      clip_length(text), text.at);
}

static bool parse_range(struct parser *p, void *field)
{
	struct time_range *range = field;
	struct str low = p->at.value, high = low;
	const char *dots = memmem(low.at, low.n, "..", 2);

	if (dots) {
		low.n = (size_t)(dots - low.at);
		high = (struct str){ dots + 2, high.n - low.n - 2 };
	}
	if (!parse_time(p, low, &range->min_ms) || !parse_time(p, high, &range->max_ms))
		return false;
	return range->min_ms <= range->max_ms || reject(p, "write the shorter time first: 1s..3s");
}

static bool parse_timeout(struct parser *p, void *field)
{
	int64_t *ms = field;

	return parse_time(p, p->at.value, ms) && (*ms > 0 || reject(p, "must be longer than 0"));
}

static bool parse_overtime(struct parser *p, void *field)
{
	return parse_time(p, p->at.value, field);
}

static bool parse_description(struct parser *p, void *field)
{
	*(const char **)field = copy_text(p, p->at.value);
	return true;
}

static bool parse_switch(struct parser *p, void *field)
{
	return !parse_bool(p->at.value, field) || reject(p, "write true or false");
}

static bool parse_acks(struct parser *p, void *field)
{
	struct str value = p->at.value;
	bool is_all = str_same(value, STR("all")) || str_eq(value, STR("-1"));

	*(int32_t *)field = is_all ? -1 : 1;
	return is_all || str_eq(value, STR("1")) || reject(p, "write all or 1");
}

static bool parse_workloads(struct parser *p, void *field)
{
	static const struct {
		const char *name;
		uint32_t bit;
	} kinds[] = {
		{ "idempotent", WORKLOAD_IDEMPOTENT }, { "transactions", WORKLOAD_TRANSACTIONS },
		{ "groups", WORKLOAD_GROUPS },         { "compaction", WORKLOAD_COMPACTION },
		{ "deletion", WORKLOAD_DELETION },     { "reassignment", REASSIGNMENT },
		{ "queue", WORKLOAD_QUEUE },
	};
	struct str rest = p->at.value, word;
	uint32_t bits = 0;

	while (next_word(&rest, &word)) {
		size_t i = 0;

		while (i < ARRAY_LEN(kinds) && !str_same(word, str_of(kinds[i].name)))
			i++;
		if (i == ARRAY_LEN(kinds))
			return reject(p,
				      "there is no workload %.*s; use idempotent, transactions, "
				      "groups, compaction, queue, deletion or reassignment",
				      clip_length(word), word.at);
		bits |= kinds[i].bit;
	}
	p->plan->reassigns = bits & REASSIGNMENT;
	*(uint32_t *)field = bits & ~REASSIGNMENT;
	return (bits & ~(REASSIGNMENT | WORKLOAD_DELETION)) ||
	       reject(p, "name at least one of idempotent, transactions, groups, compaction and "
			 "queue");
}

static const char *const target_names[] = { "any", "broker", "leader", "controller" };

const char *chaos_get_target_name(enum target_kind kind)
{
	return target_names[kind];
}

static bool parse_target(struct parser *p, struct str word, enum target_kind *out)
{
	for (size_t i = 0; i < ARRAY_LEN(target_names); i++) {
		if (str_same(word, str_of(target_names[i]))) {
			*out = (enum target_kind)i;
			return true;
		}
	}
	return reject(p, "there is no target \"%.*s\"; use any, broker, leader or controller",
		      clip_length(word), word.at);
}

static bool check_count(struct parser *p, int n)
{
	return n < PLAN_LIST_MAX || reject(p, "too many: the limit is %d", PLAN_LIST_MAX);
}

static bool parse_targets(struct parser *p, void *field)
{
	enum target_kind *targets = field;
	struct str rest = p->at.value, word;
	int *n = &p->plan->n_targets;

	for (*n = 0; next_word(&rest, &word); ++*n)
		if (!check_count(p, *n) || !parse_target(p, word, &targets[*n]))
			return false;
	return *n > 0 || reject(p, "name at least one of any, broker, leader and controller");
}

static bool defer_faults(struct parser *p, void *field)
{
	(void)field;
	p->faults = p->at;
	return true;
}

/* ---- keys ------------------------------------------------------------------------------------ */

#define FIELD(name) offsetof(struct chaos_plan, name)
static const struct plan_key {
	const char *name;
	size_t at;
	bool (*parse)(struct parser *, void *field); /* NULL: a number from min to max */
	int32_t min, max;
} keys[] = {
	{ "description", FIELD(description), .parse = parse_description },
	{ "duration", FIELD(duration_ms), .parse = parse_timeout },
	{ "rounds", FIELD(rounds), .max = 1000000 },
	{ "brokers", FIELD(n_brokers), .min = 1, .max = 9 },
	{ "controllers", FIELD(n_controllers), .min = 1, .max = 5 },
	{ "workloads", FIELD(workloads), .parse = parse_workloads },
	{ "rate", FIELD(rate), .min = 10, .max = 1000000 },
	{ "acks", FIELD(acks), .parse = parse_acks },
	{ "partitions", FIELD(partitions), .min = 1, .max = 64 },
	{ "replication.factor", FIELD(replication_factor), .min = 1, .max = 9 },
	{ "tiered", FIELD(is_tiered), .parse = parse_switch },
	{ "faults", FIELD(faults), .parse = defer_faults },
	{ "targets", FIELD(targets), .parse = parse_targets },
	{ "fault.duration", FIELD(fault_duration), .parse = parse_range },
	{ "quiet.duration", FIELD(quiet_duration), .parse = parse_range },
	{ "overtime", FIELD(overtime_ms), .parse = parse_overtime },
	{ "recovery.timeout", FIELD(recovery_timeout_ms), .parse = parse_timeout },
	{ "hook.timeout", FIELD(hook_timeout_ms), .parse = parse_timeout },
};

static bool reject_repetition(struct parser *p)
{
	return reject(p, "is set twice; remove one of the lines");
}

static bool set_key(struct parser *p, const struct plan_key *key)
{
	void *field = (char *)p->plan + key->at;
	uint32_t bit = 1u << (key - keys);
	int32_t *number = field;

	if (p->seen & bit)
		return reject_repetition(p);
	p->seen |= bit;
	if (key->parse)
		return key->parse(p, field);
	if (!parse_i32(p->at.value, number) && *number >= key->min && *number <= key->max)
		return true;
	return reject(p, "\"%.*s\" is not a whole number from %d to %d", clip_length(p->at.value),
		      p->at.value.at, key->min, key->max);
}

static bool is_name(struct str name, const char *punctuation)
{
	for (size_t i = 0; i < name.n; i++)
		if (!isalnum((unsigned char)name.at[i]) && !strchr(punctuation, name.at[i]))
			return false;
	return name.n > 0;
}

/* The pairs become lines of a properties file, or configs of a request. */
static bool add_pair(struct parser *p, const char **pairs, struct str name)
{
	struct str value = p->at.value;
	const char *pair = arena_printf(p->mem, "%s=%.*s", name.at, (int)value.n, value.at).at;
	int n = 0;

	if (!is_name(name, "._-"))
		return reject(p, "a name has only letters, digits, dots, hyphens and underscores");
	if (strpbrk(pair, "\r\n\\"))
		return reject(p, "the value cannot contain a line break or a backslash");
	for (; pairs[n]; n++)
		if (strncmp(pairs[n], pair, name.n + 1) == 0)
			return reject_repetition(p);
	if (!check_count(p, n))
		return false;
	pairs[n] = pair;
	return true;
}

/* These could point the nodes, and so the faults, at another cluster's files or ports. */
static bool add_node_option(struct parser *p, struct str name)
{
	static const char *const reserved[] = { "node.id",
						"broker.id",
						"process.roles",
						"log.dir",
						"log.dirs",
						"metadata.log.dir",
						"listeners",
						"advertised.listeners",
						"controller.listener.names",
						"controller.quorum.voters",
						"controller.quorum.bootstrap.servers" };

	for (size_t i = 0; i < ARRAY_LEN(reserved); i++)
		if (str_eq(name, str_of(reserved[i])))
			return reject(p, "weir chaos sets this option itself; remove the line");
	if (!add_pair(p, p->plan->node_options, name))
		return false;
	return kafka_option_find(name) || reject(p, "brokers and controllers have no such option");
}

const struct fault_type *chaos_get_fault_type(int i)
{
	const struct fault_type *const families[] = { process_faults, network_faults, disk_faults,
						      clock_faults, store_faults };

	for (size_t f = 0; f < ARRAY_LEN(families); f++)
		for (const struct fault_type *type = families[f]; type->name; type++)
			if (i-- == 0)
				return type;
	return NULL;
}

static struct plan_hook *find_hook(struct chaos_plan *plan, struct str name)
{
	for (int i = 0; i < plan->n_hooks; i++)
		if (str_same(name, str_of(plan->hooks[i].name)))
			return &plan->hooks[i];
	return NULL;
}

static bool set_hook_command(struct parser *p, struct str rest)
{
	struct plan_hook *hook;
	const char **command;
	struct str name;

	if (!str_cut(&rest, '.', &name) || !is_name(name, "_-") || name.n > SHOWN_BYTES ||
	    (!str_eq(rest, STR("inject")) && !str_eq(rest, STR("undo"))))
		return reject(p,
			      "write hook.NAME.inject or hook.NAME.undo; NAME has at most %d "
			      "letters, digits, hyphens and underscores",
			      SHOWN_BYTES);
	if (!p->at.value.n)
		return reject(p, "the command is empty; write true if there is nothing to do");
	if (!(hook = find_hook(p->plan, name))) {
		if (!check_count(p, p->plan->n_hooks))
			return false;
		hook = &p->plan->hooks[p->plan->n_hooks++];
		hook->name = copy_text(p, name);
	}
	command = str_eq(rest, STR("inject")) ? &hook->inject : &hook->undo;
	if (*command)
		return reject_repetition(p);
	*command = copy_text(p, p->at.value);
	return true;
}

static bool set_property(struct parser *p)
{
	struct str key = str_of(copy_lowercase(p, p->at.key));

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (str_eq(key, str_of(keys[i].name)))
			return set_key(p, &keys[i]);
	if (str_skip_prefix(&key, STR("topic.")))
		return add_pair(p, p->plan->topic_configs, key);
	if (str_skip_prefix(&key, STR("node.")))
		return add_node_option(p, key);
	if (str_skip_prefix(&key, STR("hook.")))
		return set_hook_command(p, key);
	for (size_t i = 0; i < ARRAY_LEN(keys) && key.n < SHOWN_BYTES; i++)
		if (text_distance(key, str_of(keys[i].name)) < SUGGEST_DISTANCE)
			return reject(p, "unknown key; did you mean %s?", keys[i].name);
	return reject(p, "unknown key; topic configs begin with topic. and node options with node. "
			 "For an example, see: weir chaos plans default");
}

/* ---- the whole plan -------------------------------------------------------------------------- */

/* A hook replaces the built-in fault of its name, so a new built-in fault breaks no plan. */
static bool parse_fault(struct parser *p, struct str word, struct plan_fault *out)
{
	const struct fault_type *type;
	struct str name;

	(void)str_cut(&word, '@', &name);
	*out = (struct plan_fault){ .hook = find_hook(p->plan, name), .target = TARGET_UNSET };
	for (int i = 0; !out->hook && (type = chaos_get_fault_type(i)); i++)
		if (str_same(name, str_of(type->name)))
			out->type = type;
	if (!out->hook && !out->type)
		return reject(p,
			      "\"%.*s\" is neither a hook of this plan nor a fault; see: weir "
			      "chaos faults",
			      clip_length(name), name.at);
	out->name = out->hook ? out->hook->name : out->type->name;
	if (!str_null(word) && !parse_target(p, word, &out->target))
		return false;
	if (out->type && out->type->needs & FAULT_NEEDS_STORE && !p->plan->is_tiered)
		return reject(p, "%s needs tiered topics; add a line: tiered=true", out->name);
	if (out->type && out->type->is_for_brokers_only && out->target == TARGET_CONTROLLER)
		return reject(p, "%s is a fault of brokers; its target cannot be the controller",
			      out->name);
	return true;
}

static bool parse_faults(struct parser *p)
{
	struct str rest = p->faults.value, word;
	struct chaos_plan *plan = p->plan;

	p->at = p->faults;
	for (; next_word(&rest, &word); plan->n_faults++)
		if (!check_count(p, plan->n_faults) ||
		    !parse_fault(p, word, &plan->faults[plan->n_faults]))
			return false;
	return true;
}

static bool check_plan(struct parser *p)
{
	const struct chaos_plan *plan = p->plan;

	p->at = (struct property){ 0 };
	if (plan->n_controllers % 2 == 0)
		return reject(p, "controllers must be 1, 3 or 5");
	if (plan->is_tiered && !(plan->workloads & (WORKLOAD_IDEMPOTENT | WORKLOAD_TRANSACTIONS |
						    WORKLOAD_GROUPS | WORKLOAD_QUEUE)))
		return reject(p, "compacted topics cannot be tiered; add the workload idempotent");
	if (plan->acks == 1 && (plan->workloads & WORKLOAD_TRANSACTIONS))
		return reject(p,
			      "transactions need acks=all; with acks=1 set workloads=idempotent");
	for (int i = 0; i < plan->n_hooks; i++) {
		const struct plan_hook *hook = &plan->hooks[i];

		if (!hook->inject || !hook->undo)
			return reject(p, "hook.%s.%s is missing: a hook needs both commands",
				      hook->name, hook->inject ? "undo" : "inject");
	}
	if (plan->n_hooks && !plan->n_faults)
		return reject(p, "the plan has hooks, but uses none; add a line: faults=%s",
			      plan->hooks[0].name);
	return true;
}

static bool read_properties(struct parser *p, struct properties *file)
{
	const char *wrong;
	enum err e;
	int n = 0;

	p->seen = 0;
	for (; !(e = properties_next(file, &p->at, &wrong)); n++)
		if (!set_property(p))
			return false;
	p->at = (struct property){ .line = e == ERR_NOT_FOUND ? 0 : p->at.line };
	if (e != ERR_NOT_FOUND)
		return reject(p, "%s", wrong);
	return n > 0 ||
	       reject(p, "the plan is empty; for an example, see: weir chaos plans default");
}

bool chaos_plan_parse(struct arena *mem, struct str text, struct chaos_plan *plan, struct text *why)
{
	struct parser p = { .mem = mem, .plan = plan, .why = why };
	struct properties *file;
	bool is_valid;

	*plan = (struct chaos_plan){ 0 };
	if (text.n > PLAN_BYTES_MAX)
		return reject(&p, "a plan has at most %d bytes", PLAN_BYTES_MAX);
	file = properties_new(STR(defaults));
	is_valid = read_properties(&p, file);
	ASSERT(is_valid);
	properties_free(file);
	file = properties_new(text);
	is_valid = read_properties(&p, file) && parse_faults(&p) && check_plan(&p);
	properties_free(file);
	return is_valid;
}
