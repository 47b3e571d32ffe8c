/* inbound.c - see inbound.h.  The lock keeps a descriptor from being closed and reused while
 * another thread shuts it down.  No call under it waits. */
#include "common/net/inbound.h"

#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#define REJECTS_MAX 1024 /* of one listener's queue, in one call */

struct inbound_socket {
	const void *owner; /* NULL: not in use, or shut down */
	bool is_listener;
};
struct inbound {
	pthread_mutex_t lock;
	struct inbound_socket *by_fd;
	int n;
	const void *rejected;
};

struct inbound *inbound_new(void)
{
	struct inbound *in = mem_alloc(sizeof(*in));

	pthread_mutex_init(&in->lock, NULL);
	return in;
}

void inbound_free(struct inbound *in)
{
	pthread_mutex_destroy(&in->lock);
	mem_free(in->by_fd);
	mem_free(in);
}

static void put_socket(struct inbound *in, int fd, struct inbound_socket s)
{
	if (fd >= in->n) {
		int n = 2 * (fd + 1);

		in->by_fd = mem_grow(in->by_fd, (size_t)n * sizeof(s));
		memset(in->by_fd + in->n, 0, (size_t)(n - in->n) * sizeof(s));
		in->n = n;
	}
	in->by_fd[fd] = s;
}

void inbound_add_listener(struct inbound *in, int fd, const void *owner)
{
	pthread_mutex_lock(&in->lock);
	put_socket(in, fd, (struct inbound_socket){ owner, true });
	pthread_mutex_unlock(&in->lock);
}

bool inbound_add_conn(struct inbound *in, int fd, const void *owner)
{
	bool is_admitted;

	pthread_mutex_lock(&in->lock);
	is_admitted = !in->rejected || in->rejected != owner;
	if (is_admitted)
		put_socket(in, fd, (struct inbound_socket){ owner, false });
	pthread_mutex_unlock(&in->lock);
	return is_admitted;
}

void inbound_remove_socket(struct inbound *in, int fd)
{
	pthread_mutex_lock(&in->lock);
	if (fd < in->n)
		in->by_fd[fd].owner = NULL;
	pthread_mutex_unlock(&in->lock);
}

static void reject_queued(int listener)
{
	for (int i = 0; i < REJECTS_MAX; i++) {
		int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0)
			return;
		close(fd);
	}
}

void inbound_reject_all(struct inbound *in, const void *owner)
{
	pthread_mutex_lock(&in->lock);
	in->rejected = owner;
	for (int fd = 0; owner && fd < in->n; fd++) {
		if (in->by_fd[fd].owner != owner)
			continue;
		if (in->by_fd[fd].is_listener) {
			reject_queued(fd);
		} else {
			(void)shutdown(fd, SHUT_RDWR);
			in->by_fd[fd].owner = NULL;
		}
	}
	pthread_mutex_unlock(&in->lock);
}
