/* ports.c - see ports.h. */
#include "tests/lib/ports.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#define FIRST_PORT 10000
#define BLOCK_SIZE 800
#define BLOCKS 28

/* Returns the bound socket, or -1 if the port is in use. */
static int bind_port(int32_t port)
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	ASSERT(fd >= 0);
	a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0)
		return fd;
	close(fd);
	return -1;
}

/* The socket stays open until the process exits. */
static int32_t reserve_block(void)
{
	int32_t reserved = 0;

	for (int32_t i = 0; i < BLOCKS && !reserved; i++) {
		int32_t first = FIRST_PORT + (getpid() + i) % BLOCKS * BLOCK_SIZE;

		if (bind_port(first + BLOCK_SIZE - 1) >= 0)
			reserved = first;
	}
	ASSERT(reserved);
	return reserved;
}

int32_t test_take_port(void)
{
	static int32_t first, taken;
	int32_t port = 0;
	int fd = -1;

	if (!first)
		first = reserve_block();
	for (int32_t i = 0; i < BLOCK_SIZE && fd < 0; i++) {
		port = first + taken++ % BLOCK_SIZE;
		fd = bind_port(port);
	}
	ASSERT(fd >= 0);
	close(fd);
	return port;
}
