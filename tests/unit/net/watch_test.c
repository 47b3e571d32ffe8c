/* What a watchdog needs of the real kernel: observed files, and sockets that it can shut down. */
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/env/files_watched.h"
#include "common/net/inbound.h"
#include "tests/lib/test.h"

static void observe_during_call(void *arg, const struct file_name *name)
{
	struct env *env = arg;
	struct disk_activity a;

	EXPECT_EQ(name->size_bytes, 3);
	env->files->observe(env, 2, 800, &a);
	EXPECT_EQ(a.oldest_ms, 700);
	env->files->observe(env, 1, 800, &a);
	EXPECT_EQ(a.oldest_ms + a.bytes, 0);
}

TEST(calls_count_for_the_innermost_disk)
{
	static char inner[512];
	const char *outer = test_tmpdir();
	char path[600];
	struct env env = { 0 };
	struct disk_activity a;
	struct file *f;

	(void)snprintf(inner, sizeof(inner), "%s/inner/", outer);
	(void)snprintf(path, sizeof(path), "%sfile", inner);
	env.files = files_watch_dirs((struct str[]){ str_of(outer), str_of(inner) }, 2);
	EXPECT_OK(env.files->mkdir(&env, inner));
	if (!EXPECT_OK(env.files->open(&env, path, FILE_WRITE | FILE_CREATE, &f)))
		return;
	EXPECT_OK(f->ops->writev(f, &(struct file_iov){ "abc", 3 }, 1, 0));
	EXPECT_OK(f->ops->sync(f));
	EXPECT_OK(f->ops->probe(f));
	file_put(f);
	env.files->observe(&env, 2, 100, &a);
	EXPECT(a.oldest_ms == 0 && a.bytes == 3 && a.n_syncs == 1);
	EXPECT_OK(env.files->list(&env, inner, observe_during_call, &env));
	env.files->observe(&env, 2, 900, &a);
	EXPECT_EQ(a.oldest_ms, 0);
}

static bool is_readable(int fd, int ms)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, ms) == 1;
}

TEST(a_rejection_ends_the_open_and_queued_connections_of_one_owner)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), client[4], accepted[3];
	struct inbound *in = inbound_new();
	socklen_t n = sizeof(at);
	const char owners[2] = { 0 };

	ASSERT(listener >= 0);
	EXPECT_OK(bind(listener, (struct sockaddr *)&at, n));
	EXPECT_OK(listen(listener, 8));
	EXPECT_OK(getsockname(listener, (struct sockaddr *)&at, &n));
	inbound_add_listener(in, listener, owners);
	for (int i = 0; i < 4; i++) {
		client[i] = socket(AF_INET, SOCK_STREAM, 0);
		ASSERT(client[i] >= 0);
		EXPECT_OK(connect(client[i], (struct sockaddr *)&at, n));
		EXPECT(is_readable(listener, 60000));
		if (i == 3)
			break;
		accepted[i] = accept(listener, NULL, NULL);
		EXPECT(inbound_add_conn(in, accepted[i], &owners[i == 1]));
	}
	inbound_remove_socket(in, accepted[2]);
	inbound_reject_all(in, owners);
	EXPECT(is_readable(client[0], 60000) && is_readable(client[3], 60000));
	EXPECT(!is_readable(client[1], 0) && !is_readable(client[2], 0));
	EXPECT(!inbound_add_conn(in, accepted[2], owners));
	inbound_reject_all(in, NULL);
	EXPECT(inbound_add_conn(in, accepted[2], owners));
	inbound_free(in);
	for (int i = 0; i < 4; i++) {
		close(client[i]);
		close(i < 3 ? accepted[i] : listener);
	}
}
