/* replay.c - runs a fuzz target on its saved seeds, with any compiler and without libFuzzer.
 *
 * The seeds of NAME_fuzz.c are in tests/fuzz/seeds/NAME_fuzz.txt, one input per line in base64. */
#include "common/crypto/crypto.h"
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void replay_seed(struct str line)
{
	struct arena arena;
	struct str seed;

	arena_init(&arena, SIZE_MAX);
	if (EXPECT(base64_read(&arena, line, &seed))) {
		/* A block of the exact size, so that the sanitizer sees a read past its end. */
		uint8_t *bytes = mem_alloc(seed.n + !seed.n);

		memcpy(bytes, seed.at, seed.n);
		(void)LLVMFuzzerTestOneInput(bytes, seed.n);
		mem_free(bytes);
	}
	arena_fini(&arena);
}

TEST(saved_seeds_replay)
{
	char path[256], *line = NULL;
	size_t capacity = 0;
	int n_seeds = 0;
	FILE *file;

	(void)snprintf(path, sizeof(path), "tests/fuzz/seeds/%s.txt",
		       program_invocation_short_name);
	file = fopen(path, "re");
	if (!file) {
		FAIL("%s is missing; make fuzz-save F=%s writes it", path,
		     program_invocation_short_name);
		return;
	}
	for (; getline(&line, &capacity, file) > 0; n_seeds++) {
		line[strcspn(line, "\r\n")] = '\0';
		replay_seed(str_of(line));
	}
	EXPECT(n_seeds > 0);
	free(line);
	(void)fclose(file);
}
