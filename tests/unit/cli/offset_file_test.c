/* Offsets in files as people save them: the same numbers, or a sentence that names the line. */
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/base/files.h"
#include "tests/lib/test.h"

#include <stdio.h>
#include <unistd.h>

struct fixture {
	struct cli cli;
	struct offset_file file;
	const char *path;
};

/* What the file means: "g/t-1=20" for each line. */
static const char *read_file(struct fixture *f, struct str text)
{
	const char *out = "";
	int code;

	f->path = arena_printf(&f->cli.mem, "%s/f", test_tmpdir()).at;
	EXPECT_OK(file_write_all(f->path, text));
	if ((code = offset_file_read(&f->cli, f->path, &f->file)))
		return arena_printf(&f->cli.mem, "exit %d", code).at;
	for (int i = 0; i < f->file.n; i++) {
		const struct offset_line *l = &f->file.v[i];
		out = arena_printf(&f->cli.mem, "%s%s%.*s/%.*s-%d=%d", out, i ? " " : "",
				   (int)l->group.n, l->group.n ? l->group.at : "", (int)l->topic.n,
				   l->topic.at, l->partition, (int)l->offset)
			      .at;
	}
	return out;
}

static void silence(int *saved)
{
	fflush(stderr);
	*saved = dup(2);
	ASSERT(freopen("/dev/null", "w", stderr));
}

static void expect_read(const char *text, const char *want)
{
	struct fixture f = { 0 };
	bool is_bad = strncmp(want, "exit", 4) == 0;
	int saved = -1;

	arena_init(&f.cli.mem, 16 << 20);
	if (is_bad)
		silence(&saved);
	EXPECT_Z(read_file(&f, str_of(text)), want);
	if (is_bad) {
		dup2(saved, 2);
		close(saved);
	}
	arena_fini(&f.cli.mem);
}

TEST(the_same_offsets_in_every_shape)
{
	static const char *const same[] = {
		"group,topic,partition,offset,metadata\n\"g\",\"t\",0,10,\"\"\n\"g\",\"t\",1,20,"
		"\"\"\n",
		"g,t,0,10\ng,t,1,20\n",                 /* Kafka's own */
		"\"g\",\"t\",0,10\r\n\"g\",\"t\",1,20", /* no end of the last line */
		"\xef\xbb\xbf"
		"Group;Topic;Partition;Offset\r\ng;t;0;10\r\ng;t;1;20\r\n",
		"sep=;\nGroup;Topic;Partition;Offset\ng;t;0;10\ng;t;1;20\n",
		"OFFSET\tPartition\tTOPIC\tgroup id\n10\t0\tt\tg\n20\t1\tt\tg\n",
		"Offsets, saved in "
		"May\n\ntopic|partition|group|committed_offset|who\nt|0|g|10|me\n\nt|1|g|20|\n",
		"topic,partition,offset,group\nt,0,10.0,g\nt,1,20.0,g\n",
		"group,topic,partition,offset\n g , t , 0 , 10\n g, t, 1, 20\n,,,\n",
		"{\"kind\":\"GroupOffsetList\",\"items\":[{\"group\":\"g\",\"topic\":\"t\","
		"\"partition\":0,"
		"\"offset\":10},{\"group\":\"g\",\"topic\":\"t\",\"partition\":1,\"offset\":20}]}",
		"[{\"offset\":10,\"partition\":\"0\",\"topic\":\"t\",\"group\":\"g\"},"
		"{\"offset\":20,\"partition\":1,\"topic\":\"t\",\"group\":\"g\"}]",
		"{\"group\":\"g\",\"topic\":\"t\",\"partition\":0,\"offset\":10}\n"
		"{\"group\":\"g\",\"topic\":\"t\",\"partition\":1,\"offset\":20}\n",
	};

	for (size_t i = 0; i < ARRAY_LEN(same); i++)
		expect_read(same[i], "g/t-0=10 g/t-1=20");
}

TEST(windows_unicode_is_read)
{
	static const char text[] = "topic,partition,offset\r\nt,0,10\r\n";
	struct fixture f = { 0 };
	char wide[2 * sizeof(text)] = { (char)0xff, (char)0xfe };

	for (size_t i = 0; i + 1 < sizeof(text); i++)
		wide[2 + 2 * i] = text[i];
	arena_init(&f.cli.mem, 16 << 20);
	EXPECT_Z(read_file(&f, (struct str){ wide, sizeof(wide) }), "/t-0=10");
	arena_fini(&f.cli.mem);
}

TEST(quotes_hold_what_would_separate)
{
	expect_read("group,topic,partition,offset\n\"a,\"\"b\"\"\",t,0,1\n'=c,t,1,2\n",
		    "a,\"b\"/t-0=1 =c/t-1=2");
}

TEST(what_is_not_clear_is_refused)
{
	static const char *const bad[] = {
		"t,0,1.234\n",
		"t,0,\"1,234\"\n",
		"t,0,1.2E+10\n",
		"t,0,-1\n",
		"t,x,1\n",
		",0,1\n",
		"t,0,1\nt,0,2\n",
		"",
		"topic,partition,offset\n",
		"{\"topic\":\"t\"}",
		"[{]",
		"t,0\n",
	};

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		expect_read(bad[i], "exit 2");
}

TEST(no_line_with_an_offset_is_skipped)
{
	expect_read("group,topic,partition,offset\n\"#ops\",t,0,1\n# g,t,0,2\n#note,,x\n",
		    "#ops/t-0=1");
	expect_read("#ops,t,0,1\ng,t,0,2\n", "#ops/t-0=1 g/t-0=2");
	expect_read("#t,0,1\nt,0,2\n", "/t-0=2");
	expect_read("# group,topic,partition,offset\ng,t,0,1\n", "g/t-0=1");
	/* Concatenated files. */
	expect_read("a,t,0,1\ngroup,topic,partition,offset\nb,t,0,2\noffset,partition,topic,group\n"
		    "3,0,t,c\n",
		    "a/t-0=1 b/t-0=2 c/t-0=3");
	expect_read("topic,partition,offset,committed\nt,0,1,1\n", "/t-0=1");
	expect_read("\"t\" ,0,\"1\"", "/t-0=1");
}

TEST(input_that_would_be_dropped_is_refused)
{
	static const char *const bad[] = {
		"t,0,\"1\"234\n",
		"\"g\"x,t,0,1\n",
		"g,t,0,1\n#ops,t,O,1\n",
		"# see,\"below\n\"a\",t,0,1\nb,t,0,2\n",
		"topic,partition,current-offset,new-offset\nt,0,1,2\n",
		"a,t,0,1.2E+10\ngroup,topic,partition,offset\nb,t,0,2\n",
		"a;t;0;1\ngroup,topic,partition,offset\nb,t,0,2\n",
		"note,topic,partition,offset\n#1,t,0,1\nx,t,1,2\n",
		"group,topic,partition,offset\na,t,0,1\n,t,1,2\n",
		"{\"group\":7,\"topic\":\"t\",\"partition\":0,\"offset\":1}",
		"{\"topic\":\"t\",\"partition\":0,\"committed\":1,\"new\":2}",
	};

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		expect_read(bad[i], "exit 2");
}
