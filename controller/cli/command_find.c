/* command_find.c - finds commands by path or alias, and their flags by name. */
#include "common/base/text.h"
#include "controller/cli/commands.h"

static const char *const aliases[][2] = {
	{ "topic", "topics" },         { "t", "topics" },
	{ "broker", "brokers" },       { "b", "brokers" },
	{ "partition", "partitions" }, { "part", "partitions" },
	{ "p", "partitions" },         { "leader", "leaders" },
	{ "replica", "replicas" },     { "config", "configs" },
	{ "user", "users" },           { "profiles", "profile" },
	{ "show", "describe" },        { "ls", "list" },
	{ "mirrors", "mirror" },
};

const char *command_word(const char *word)
{
	for (size_t i = 0; i < ARRAY_LEN(aliases); i++)
		if (strcmp(word, aliases[i][0]) == 0)
			return aliases[i][1];
	return word;
}

void command_each_alias(void (*each)(const char *alias, const char *word))
{
	for (size_t i = 0; i < ARRAY_LEN(aliases); i++)
		each(aliases[i][0], aliases[i][1]);
}

bool command_is_hidden(const struct cmd *c)
{
	return c->path[0] == '_';
}

static bool has_prefix(const struct cmd *c, const char *path)
{
	size_t n = strlen(path);

	return strncmp(c->path, path, n) == 0 &&
	       (n == 0 || c->path[n] == '\0' || c->path[n] == ' ');
}

const struct cmd *command_next(const struct cmd *after, const char *prefix)
{
	bool is_past = !after;

	for (int i = 0; command_families[i]; i++) {
		for (const struct cmd *c = command_families[i]; c->path; c++) {
			if (is_past && has_prefix(c, prefix))
				return c;
			is_past |= c == after;
		}
	}
	return NULL;
}

const struct cmd *command_find(const char *path)
{
	COMMANDS_FOR (c, path)
		if (strcmp(c->path, path) == 0)
			return c;
	return NULL;
}

bool command_extend(char *path, size_t cap, const char *word, const struct cmd **exact)
{
	const char *words[] = { word, command_word(word) };
	size_t n = strlen(path);
	struct text t;

	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		text_init(&t, path + n, cap - n);
		text_printf(&t, "%s%s", n ? " " : "", words[i]);
		*exact = command_find(path);
		if (!t.cut && command_next(NULL, path))
			return true;
	}
	path[n] = '\0';
	*exact = NULL;
	return false;
}

/* ---- flags ----------------------------------------------------------------------------------- */

static const struct flag *find_flag(const struct flag *flags, int n, struct str name)
{
	for (int i = 0; i < n && flags[i].name; i++)
		if ((name.n == 1 && flags[i].letter == name.at[0]) ||
		    str_eq(str_of(flags[i].name), name))
			return &flags[i];
	return NULL;
}

const struct flag *command_flag(const struct cmd *c, struct str name)
{
	const struct flag *own = c ? find_flag(c->flags, CMD_FLAGS_MAX, name) : NULL;

	return own ? own : find_flag(global_flags, n_global_flags, name);
}

const char *flag_example(const struct flag *f)
{
	static const char *const examples[][2] = {
		{ "ADDRESS", "10.0.0.0/8" },
		{ "BOOL", "false" },
		{ "CODEC", "zstd" },
		{ "COMMAND", "./restart.sh" },
		{ "DIR", "/var/lib/weir" },
		{ "EVERY", "5s" },
		{ "EVENT", "broker-1:42" },
		{ "FILE", "./file" },
		{ "FORMAT", "json" },
		{ "HOST:PORT", "localhost:9092" },
		{ "HOST:PORT,...", "localhost:9092" },
		{ "ID", "1" },
		{ "ID,ID,...", "1,2,3" },
		{ "KEY", "tea" },
		{ "IP", "10.0.0.7" },
		{ "KEY=VALUE", "retention.ms=86400000" },
		{ "MARKER", "NULL" },
		{ "MECHANISM", "SCRAM-SHA-512" },
		{ "N", "3" },
		{ "N..M", "100..200" },
		{ "NAME", "dev" },
		{ "NAME,...", "topic,partition" },
		{ "NAME|FILE", "default" },
		{ "OFFSET", "100" },
		{ "OFFSET|latest", "100" },
		{ "OFFSET|TIME|latest", "100" },
		{ "PATTERN", "%k=%s" },
		{ "PORT", "19092" },
		{ "RATE", "50MB/s" },
		{ "REGEX", "orders|payments" },
		{ "ROLE,...", "broker" },
		{ "SECONDS", "30" },
		{ "SCHEMA", "latest" },
		{ "URL", "http://localhost:8081" },
		{ "SEPARATOR", ":" },
		{ "SIDE", "leader" },
		{ "SIZE", "64KiB" },
		{ "STORE", "s3://archive/weir" },
		{ "TEXT", "billing" },
		{ "TIME", "60s" },
		{ "TOPIC,...", "orders" },
		{ "TOPIC-PARTITION", "orders-0" },
		{ "TYPE,...", "leader,isr" },
		{ "WHAT", "topic" },
		{ "WHEN", "always" },
		{ "all|1|0", "all" },
		{ "all|1", "all" },
		{ "earliest|latest|OFFSET|TIME", "earliest" },
		{ "accept|release|reject", "release" },
		{ "read_committed|read_uncommitted", "read_uncommitted" },
		{ "text|jsonl", "jsonl" },
		{ "[-]NAME", "-topic" },
	};
	const char *kind = f->value + (f->value[0] == '=' || f->value[0] == '?');

	for (size_t i = 0; i < ARRAY_LEN(examples); i++)
		if (strcmp(examples[i][0], kind) == 0)
			return examples[i][1];
	return "VALUE";
}
