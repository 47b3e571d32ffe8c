/* faults.c - commits the fault that its argument names, for selftest.sh. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* Volatile, so that the compiler neither sees nor removes the faults. */
static volatile int largest = INT_MAX, size = 8;
static char *volatile block;
static char global[8];

int main(int argc, char **argv)
{
	const char *fault = argc > 1 ? argv[1] : "";

	if (strcmp(fault, "overflow") == 0)
		largest = largest + 1;
	block = global;
	if (strcmp(fault, "global") == 0)
		block[size] = 0;
	/* Several blocks, because a register may still point to the last. */
	for (int i = 0; i < 10; i++) {
		block = malloc((size_t)size);
		if (block && strcmp(fault, "overrun") == 0)
			block[size] = 0;
		if (strcmp(fault, "leak") != 0)
			free(block);
	}
	return 0;
}
