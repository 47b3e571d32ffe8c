/* preload_control.h - the memory that a chaos run shares with the library in its nodes.
 *
 * The dynamic linker loads preload/preload.c into each node, between the unchanged program and the
 * C library.  Nodes are numbered by their place in local.nodes. */
#pragma once
#include <stdint.h>

#define PRELOAD_FD_VARIABLE "CHAOS_CONTROL_FD"
#define PRELOAD_NODE_VARIABLE "CHAOS_NODE"
#define PRELOAD_NODES_MAX 40
#define PRELOAD_FILES 4096
/* A node connects from this address plus its number, so that the proxy can tell nodes apart. */
#define PRELOAD_FIRST_ADDRESS 0x7f000101u /* 127.0.1.1 */
#define PRELOAD_HANGS INT32_MAX           /* a delay that lasts until it is reset */

struct preload_node {
	uint16_t port, proxy_port; /* proxy_port 0: there is no proxy */
	_Atomic bool is_loaded;
	_Atomic int32_t clock_shift_s;
	_Atomic int32_t disk_errno; /* 0, ENOSPC or EIO */
	_Atomic int32_t sync_delay_ms, write_delay_ms, lookup_delay_ms;
	/* By inode modulo PRELOAD_FILES: the inode in the high half, and in the low half the first
	 * position written since the file's last sync.  A collision counts as a sync. */
	_Atomic uint64_t unsynced[PRELOAD_FILES];
};

struct preload_control {
	int32_t n_nodes;
	bool tracks_syncs;
	struct preload_node nodes[PRELOAD_NODES_MAX];
};

/* Returns the first position of a file that has not been synced, or -1. */
static inline int64_t preload_get_unsynced(struct preload_node *node, uint64_t inode)
{
	uint64_t slot = node->unsynced[inode % PRELOAD_FILES];

	return slot && slot >> 32 == (uint32_t)inode ? (int64_t)(uint32_t)slot : -1;
}
