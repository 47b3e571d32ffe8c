/* log_level.c - see log_level.h. */
#include "common/base/log_level.h"

#include "common/base/text.h"

/* What the calls of log_error, log_warn and so on name first; `make lint` compares. */
static const char *const areas[] = {
	"agent", "balancer", "broker",    "client",   "clock",  "compact",   "conf",   "controller",
	"dirs",  "discard",  "files",     "follow",   "group",  "http",      "log",    "mirror",
	"move",  "net",      "partition", "producer", "quorum", "retention", "rights", "rpc",
	"scrub", "share",    "tier",      "trash",    "txn",
};

int log_area(struct str name)
{
	ASSERT(ARRAY_LEN(areas) <= LOG_AREAS_MAX);
	for (size_t i = 0; i < ARRAY_LEN(areas); i++)
		if (name.n == strlen(areas[i]) && strncasecmp(name.at, areas[i], name.n) == 0)
			return (int)i;
	return -1;
}

const char *log_area_name(int area)
{
	return (size_t)area < ARRAY_LEN(areas) ? areas[area] : NULL;
}

bool log_level_parse(struct str text, enum log_level *out)
{
	static const struct {
		const char *name;
		enum log_level level;
	} names[] = { { "error", LOG_ERROR },  { "fatal", LOG_ERROR }, { "warn", LOG_WARN },
		      { "warning", LOG_WARN }, { "info", LOG_INFO },   { "debug", LOG_DEBUG },
		      { "trace", LOG_DEBUG } };

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (text.n != strlen(names[i].name) ||
		    strncasecmp(text.at, names[i].name, text.n) != 0)
			continue;
		*out = names[i].level;
		return true;
	}
	return false;
}

static enum err say_areas(struct str area, struct text *why)
{
	text_printf(why, "%.*s is not a log area; the areas are", (int)area.n, area.at);
	for (size_t i = 0; i < ARRAY_LEN(areas); i++)
		text_printf(why, "%s %s", i ? "," : "", areas[i]);
	return ERR_INVALID;
}

static enum err parse_one(struct str one, struct log_levels *out, struct text *why)
{
	struct str rest = one, area = { 0 };
	enum log_level level;
	int i;

	if (memchr(one.at, '=', one.n))
		(void)str_cut(&rest, '=', &area);
	if (!log_level_parse(str_trim(rest), &level)) {
		text_printf(why,
			    "'%.*s' is not a log level; write error, warn, info or debug, or "
			    "AREA=LEVEL",
			    (int)one.n, one.at);
		return ERR_INVALID;
	}
	if (str_null(area)) {
		out->all = level;
		return ERR_OK;
	}
	if ((i = log_area(str_trim(area))) < 0)
		return say_areas(str_trim(area), why);
	out->of[i] = (int8_t)level;
	return ERR_OK;
}

enum err log_levels_parse(struct str text, struct log_levels *out, struct text *why)
{
	struct str one;
	enum err e = ERR_OK;

	out->all = LOG_INFO;
	memset(out->of, -1, sizeof(out->of));
	while (!e && str_cut(&text, ',', &one)) {
		one = str_trim(one);
		if (one.n)
			e = parse_one(one, out, why);
	}
	return e;
}

void log_follow(struct str text)
{
	struct log_levels levels;
	char nobody[256];
	struct text why;

	text_init(&why, nobody, sizeof(nobody));
	if (!log_levels_parse(text, &levels, &why))
		log_set_levels(&levels);
}

enum err log_levels_check(struct str text, struct text *why)
{
	struct log_levels levels;

	return log_levels_parse(text, &levels, why);
}
