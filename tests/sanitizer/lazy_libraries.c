/* lazy_libraries.c - the programs of the asanubsan build load libcurl and librdkafka on first use.
 *
 * Loading them and their dependencies is a large part of a sanitized start.  The tests start the
 * programs thousands of times, and few of those runs call either library. */
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* As lazy_calls.S lays it out. */
struct lazy_function {
	void *_Atomic address;
	char name[];
};

void *lazy_bind_function(struct lazy_function *);
void *lazy_bind_function(struct lazy_function *f)
{
	const char *file = strstr(f->name, "curl_") == f->name ? "libcurl.so.4" : "librdkafka.so.1";
	void *library = dlopen(file, RTLD_NOW);
	void *address = library ? dlsym(library, f->name) : NULL;

	if (!address) {
		(void)fprintf(stderr, "assertion failed: cannot load %s: %s\n", f->name, dlerror());
		abort();
	}
	atomic_store(&f->address, address);
	return address;
}
