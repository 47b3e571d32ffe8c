/* globals.c - registers the globals of all objects with AddressSanitizer from one place.
 *
 * Each object registers its own, and the runtime stores the caller's stack each time: a thousand
 * stacks, each on a fresh page of its table.  The linker redirects those calls here. */
#include <stddef.h>

#define OBJECTS_MAX 4096

static struct {
	void *globals;
	size_t n;
} objects[OBJECTS_MAX];
static size_t n_objects;
static bool is_registered;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
void __real___asan_register_globals(void *globals, size_t n);
void __wrap___asan_register_globals(void *globals, size_t n);
void __wrap___asan_unregister_globals(void *globals, size_t n);

void __wrap___asan_register_globals(void *globals, size_t n)
{
	if (is_registered || n_objects == OBJECTS_MAX) {
		__real___asan_register_globals(globals, n);
		return;
	}
	objects[n_objects].globals = globals;
	objects[n_objects++].n = n;
}

/* Only code that can be unloaded needs this. */
void __wrap___asan_unregister_globals([[maybe_unused]] void *globals, [[maybe_unused]] size_t n) {}

/* The compiler's constructors have lower numbers, and ours have none. */
[[gnu::constructor(101)]] static void register_globals(void)
{
	for (size_t i = 0; i < n_objects; i++)
		__real___asan_register_globals(objects[i].globals, objects[i].n);
	is_registered = true;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
