/* store_driver OPTION=VALUE...: makes an object store's calls for tests/e2e/object_store.py.
 *
 * Reads lines of "VERB AT BYTES KEY".  Answers the opening and each line with "ERROR|WHY|RESULT".
 * Byte i of an object is (i + AT of its put) % 251.  SIGUSR1 cancels the store. */
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/env/store_options.h"
#include "common/store/open.h"

#define RACERS 8

static struct store *store;

struct command {
	char verb[16], key[2 * STORE_KEY_BYTES];
	int64_t at, bytes;
	enum err error;
};

static bool has_verb(const struct command *c, const char *verb)
{
	return strcmp(c->verb, verb) == 0;
}

static enum err read_pattern(void *arg, void *to, size_t n, int64_t at)
{
	const struct command *c = arg;

	if (at > 0 && has_verb(c, "put-crash"))
		_exit(0);
	for (size_t i = 0; i < n; i++)
		((uint8_t *)to)[i] = (uint8_t)(((size_t)(c->at + at) + i) % 251);
	return at > 0 && has_verb(c, "put-unreadable") ? ERR_IO : ERR_OK;
}

static enum err check_pattern(void *arg, struct str bytes)
{
	struct command *c = arg;

	for (size_t i = 0; i < bytes.n; i++)
		ASSERT((uint8_t)bytes.at[i] == c->at++ % 251);
	return has_verb(c, "get-full") ? ERR_NOSPACE : ERR_OK;
}

static enum err print_entry(void *result, const struct store_entry *entry)
{
	text_printf(result, "%.*s:%" PRId64 ",", (int)entry->key.n, entry->key.at, entry->bytes);
	return ERR_OK;
}

static enum err put_pattern(struct command *c, struct text *why)
{
	return store->put(store, c->key, &(struct store_body){ c->bytes, read_pattern, c }, why);
}

static void *run_racer(void *arg)
{
	struct command *c = arg;
	char buffer[STORE_WHY_BYTES];

	c->error = put_pattern(c, &(struct text){ .at = buffer, .cap = sizeof(buffer) });
	return NULL;
}

/* Each thread puts other content under the same key. */
static void race_puts(const struct command *c, struct text *result)
{
	struct command racers[RACERS];
	pthread_t threads[RACERS];

	for (int i = 0; i < RACERS; i++) {
		racers[i] = *c;
		racers[i].at = i;
		ASSERT(!pthread_create(&threads[i], NULL, run_racer, &racers[i]));
	}
	for (int i = 0; i < RACERS; i++) {
		pthread_join(threads[i], NULL);
		text_printf(result, "%s,", err_text(racers[i].error));
	}
}

static enum err run_command(struct command *c, struct text *result, struct text *why)
{
	struct store_range range = { c->at, c->bytes };
	enum err e = ERR_OK;

	if (has_verb(c, "get") || has_verb(c, "get-full")) {
		e = store->get(store, c->key, range, (struct store_sink){ check_pattern, c }, why);
		text_printf(result, "%" PRId64, c->at - range.at);
	} else if (has_verb(c, "size")) {
		e = store->get_size(store, c->key, &c->bytes, why);
		text_printf(result, "%" PRId64, c->bytes);
	} else if (has_verb(c, "list")) {
		e = store->list(store, c->key, print_entry, result, why);
	} else if (has_verb(c, "race")) {
		race_puts(c, result);
	} else {
		e = has_verb(c, "remove") ? store->remove(store, c->key, why) : put_pattern(c, why);
	}
	return e;
}

static void cancel_store(int signo)
{
	(void)signo;
	store->cancel(store);
}

static enum err open_store(char **arguments, struct text *why)
{
	struct conf_row rows[STORE_OPTION_ROWS];
	struct store_conf conf = { 0 };
	struct conf_store *options = conf_new(rows, store_options_get_rows(rows, 0), &conf);
	char unused[256];
	enum err e;

	for (; *arguments; arguments++)
		ASSERT(!conf_parse(options, str_of(*arguments), "argument", unused,
				   sizeof(unused)));
	e = store_open(&conf, &store, why);
	conf_free(options);
	return e;
}

int main(int argc, char **argv)
{
	static char line[4096], why_buffer[STORE_WHY_BYTES], result_buffer[1 << 20];
	struct text why, result;

	ASSERT(argc > 1);
	setlinebuf(stdout);
	sigaction(SIGUSR1,
		  &(struct sigaction){ .sa_handler = cancel_store, .sa_flags = SA_RESTART }, NULL);
	text_init(&why, why_buffer, sizeof(why_buffer));
	printf("%s|%s|\n", err_text(open_store(argv + 1, &why)), why_buffer);
	while (store && fgets(line, sizeof(line), stdin)) {
		struct command c = { 0 };

		ASSERT(sscanf(line, "%15s %" SCNd64 " %" SCNd64 " %2047[^\n]", c.verb, &c.at,
			      &c.bytes, c.key) >= 3);
		text_init(&why, why_buffer, sizeof(why_buffer));
		text_init(&result, result_buffer, sizeof(result_buffer));
		printf("%s|%s|%s\n", err_text(run_command(&c, &result, &why)), why_buffer,
		       result_buffer);
	}
	if (store)
		store->destroy(store);
	return 0;
}
