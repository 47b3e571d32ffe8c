/* testbed_preload.c - hands the embedded library and its shared memory to the nodes.
 *
 * Both are anonymous files, so nothing is installed or left behind, and the run's directory may be
 * mounted noexec. */
#include "controller/cli/chaos/testbed/testbed_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static_assert(PRELOAD_NODES_MAX == LOCAL_NODES_MAX, "one entry for each node");

/* The Makefile generates these from preload/preload.c. */
extern const unsigned char preload_image[];
extern const size_t preload_image_bytes;

void testbed_open_preload(struct testbed *bed)
{
	struct local *l = &bed->local;
	void *memory = MAP_FAILED;

	bed->library_fd = memfd_create("weir-chaos-preload", MFD_CLOEXEC);
	bed->control_fd = memfd_create("weir-chaos-control", MFD_CLOEXEC);
	if (bed->library_fd >= 0 && bed->control_fd >= 0 &&
	    write(bed->library_fd, preload_image, preload_image_bytes) ==
		    (ssize_t)preload_image_bytes &&
	    ftruncate(bed->control_fd, sizeof(*bed->control)) == 0)
		memory = mmap(NULL, sizeof(*bed->control), PROT_READ | PROT_WRITE, MAP_SHARED,
			      bed->control_fd, 0);
	if (memory == MAP_FAILED) {
		bed->preload_problem =
			arena_printf(&l->cli->mem,
				     "cannot create a library in memory (%s); allow memfd_create",
				     strerror(errno))
				.at;
		return;
	}
	bed->preload_problem = NULL;
	bed->control = memory;
	bed->control->n_nodes = l->n_nodes;
	for (int i = 0; i < l->n_nodes; i++)
		bed->control->nodes[i].port = (uint16_t)l->nodes[i].port;
}

void testbed_close_preload(struct testbed *bed)
{
	if (bed->control)
		munmap(bed->control, sizeof(*bed->control));
	if (bed->library_fd >= 0)
		close(bed->library_fd);
	if (bed->control_fd >= 0)
		close(bed->control_fd);
}

static void prepend_to_variable(struct arena *mem, const char *name, const char *item)
{
	const char *old = getenv(name);

	setenv(name, old && *old ? arena_printf(mem, "%s:%s", item, old).at : item, 1);
}

void testbed_pass_preload(struct testbed *bed, const struct local_node *n)
{
	struct arena *mem = &bed->local.cli->mem;

	if (!bed->control)
		return;
	fcntl(bed->library_fd, F_SETFD, 0);
	fcntl(bed->control_fd, F_SETFD, 0);
	setenv(PRELOAD_FD_VARIABLE, arena_printf(mem, "%d", bed->control_fd).at, 1);
	setenv(PRELOAD_NODE_VARIABLE, arena_printf(mem, "%d", testbed_get_index(bed, n)).at, 1);
	prepend_to_variable(mem, "LD_PRELOAD",
			    arena_printf(mem, "/proc/self/fd/%d", bed->library_fd).at);
	/* A node built with AddressSanitizer would refuse to start behind another library. */
	prepend_to_variable(mem, "ASAN_OPTIONS", "verify_asan_link_order=0");
}

struct preload_node *testbed_find_preload(struct fault *f)
{
	if (!f->bed->preload_problem)
		return &f->bed->control->nodes[testbed_get_index(f->bed, f->node)];
	text_printf(f->detail, "%s", f->bed->preload_problem);
	return NULL;
}
