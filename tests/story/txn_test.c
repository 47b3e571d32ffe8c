/* Runs tests/story/txn/NAME.txt: a script, a line of dashes, the narrative it must give.
 * STORY_UPDATE=1 in the environment writes the narratives anew: read the diff.
 *
 *   generation N        of the protocol: 1, or 2 if nothing is said
 *   find                the coordinator
 *   init                the transactional id: an epoch, and whoever had one is kept out
 *   add                 both partitions; the first generation
 *   write P VALUE       to that partition
 *   commit, abort
 *   pass MS */
#include "tests/lib/tale.h"
#include "tests/lib/test.h"
#include "tests/story/txnworld.h"

/* Processes of the simulator end as real ones do, and free nothing. */
const char *__lsan_default_options(void);

const char *__lsan_default_options(void)
{
	return "detect_leaks=0";
}

static int64_t number(struct str s)
{
	int64_t n = 0;

	EXPECT_EQ(parse_i64(s, &n), ERR_OK);
	return n;
}

static bool play(struct txn_world *w, struct str line)
{
	struct str verb, partition;

	(void)str_cut(&line, ' ', &verb);
	if (str_eq(verb, STR("find")))
		txn_find_coordinator(w);
	else if (str_eq(verb, STR("init")))
		txn_init_id(w);
	else if (str_eq(verb, STR("add")))
		txn_add_partitions(w);
	else if (str_eq(verb, STR("commit")) || str_eq(verb, STR("abort")))
		txn_end_it(w, str_eq(verb, STR("commit")));
	else if (str_eq(verb, STR("generation")))
		w->generation = (int)number(line);
	else if (str_eq(verb, STR("pass")))
		txn_pass(w, number(line));
	else if (str_eq(verb, STR("write")) && str_cut(&line, ' ', &partition))
		txn_write(w, (int)number(partition), line);
	else
		return false;
	return true;
}

static void perform(const char *path, struct str script, struct text *tale)
{
	struct txn_world w;
	struct str line;

	txn_world_init(&w, tale);
	while (str_cut(&script, '\n', &line)) {
		if (line.n == 0 || line.at[0] == '#')
			continue;
		text_printf(tale, "%.*s\n", (int)line.n, line.at);
		if (!play(&w, line))
			FAIL("%s: %.*s is no line of a story", path, (int)line.n, line.at);
	}
	txn_world_fini(&w);
}

TEST(stories)
{
	tales_run("tests/story/txn", perform);
}
