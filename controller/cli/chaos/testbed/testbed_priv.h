/* testbed_priv.h - the parts of a testbed, for its own files and for the faults. */
#pragma once
#include "controller/cli/chaos/preload_control.h"
#include "controller/cli/chaos/faults/proxy.h"
#include "controller/cli/chaos/testbed/testbed.h"

struct testbed_disk {
	const char *dir;    /* the node's log directory */
	const char *device; /* the loop device that is mounted there, or NULL */
	int device_fd;      /* the kernel detaches the device when this is closed and unmounted */
	int ballast_fd;     /* the file that fills it, or -1 */
};

struct testbed {
	struct local local;
	const char *bootstrap, *description;
	pid_t owner;
	int port_lock;
	bool avoids_namespaces, has_network_namespace;
	struct proxy *proxy;             /* or NULL */
	struct preload_control *control; /* or NULL */
	int library_fd, control_fd;
	const char *preload_problem; /* why the nodes run without the library, or NULL */
	struct testbed_disk disks[LOCAL_NODES_MAX];
};

static inline int testbed_get_index(const struct testbed *bed, const struct local_node *n)
{
	return (int)(n - bed->local.nodes);
}

/* For the fault's node.  After a failure, the fault's detail says why. */
must_check bool testbed_kill_node(struct fault *); /* and waits until it is gone */
enum fault_result testbed_restart_node(struct fault *);

/* ---- testbed_preload.c ----------------------------------------------------------------------- */

void testbed_open_preload(struct testbed *);
void testbed_close_preload(struct testbed *);
void testbed_pass_preload(struct testbed *, const struct local_node *); /* in the node's process */
/* NULL: the node runs without the library, and the fault's detail says why. */
struct preload_node *testbed_find_preload(struct fault *);

/* ---- testbed_namespaces.c -------------------------------------------------------------------- */

/* Both move the calling process.  False: it is not permitted, and nothing has changed. */
must_check bool testbed_enter_network_namespace(void);
must_check bool testbed_enter_mount_namespace(void);

/* ---- testbed_disks.c ------------------------------------------------------------------------- */

/* Mounts a file system on every node's log directory, or on none.  Returns NULL, or why not. */
const char *testbed_mount_disks(struct testbed *);
void testbed_unmount_disks(struct testbed *, bool keeps_data);
/* Drops all that the file system has not written to its device, and fails all further I/O. */
must_check bool testbed_shut_down_disk(const struct testbed_disk *);
must_check bool testbed_remount_disk(const struct testbed_disk *);
/* Copies the contents of a directory into another one, which is created if necessary. */
must_check bool testbed_copy_dir(struct cli *, const char *from, const char *to);
