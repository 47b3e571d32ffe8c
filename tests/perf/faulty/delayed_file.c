/* delayed_file.c - a FUSE file that delays the requests of a loop device.
 *
 *   delayed_file IMAGE CONTROL MOUNT_POINT
 *
 * The size of the file CONTROL is the delay in milliseconds, so truncate(1) changes it atomically,
 * also for a request that is waiting.  The program ends when it is unmounted. */
#if __has_include(<fuse3/fuse.h>) /* the linters also run without libfuse */
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fuse3/fuse.h>
#include <stdio.h>
#include <unistd.h>

#define STEP_MS 50

static int image_fd, control_fd;

static void delay_request(void)
{
	struct stat control;

	for (off_t slept_ms = 0; fstat(control_fd, &control) == 0 && slept_ms < control.st_size;) {
		off_t left_ms = control.st_size - slept_ms;
		off_t step_ms = left_ms < STEP_MS ? left_ms : STEP_MS;

		usleep((useconds_t)step_ms * 1000);
		slept_ms += step_ms;
	}
}

static void *disable_cache(struct fuse_conn_info *connection, struct fuse_config *config)
{
	(void)connection;
	config->direct_io = 1;
	return NULL;
}

static int stat_image(const char *path, struct stat *out, struct fuse_file_info *file)
{
	(void)path, (void)file;
	return fstat(image_fd, out) ? -errno : 0;
}

static int read_image(const char *path, char *to, size_t n, off_t at, struct fuse_file_info *file)
{
	(void)path, (void)file;
	delay_request();
	ssize_t got = pread(image_fd, to, n, at);

	return got < 0 ? -errno : (int)got;
}

static int write_image(const char *path, const char *from, size_t n, off_t at,
		       struct fuse_file_info *file)
{
	(void)path, (void)file;
	delay_request();
	ssize_t written = pwrite(image_fd, from, n, at);

	return written < 0 ? -errno : (int)written;
}

int main(int argc, char **argv)
{
	static const struct fuse_operations operations = { .init = disable_cache,
							   .getattr = stat_image,
							   .read = read_image,
							   .write = write_image };

	if (argc != 4) {
		fprintf(stderr, "usage: delayed_file IMAGE CONTROL MOUNT_POINT\n");
		return 2;
	}
	if ((image_fd = open(argv[1], O_RDWR)) < 0 || (control_fd = open(argv[2], O_RDONLY)) < 0) {
		perror(argv[image_fd < 0 ? 1 : 2]);
		return 1;
	}
	/* One thread, as a loop device sends one request at a time.  It detaches once mounted. */
	char *arguments[] = { argv[0], "-s", argv[3], NULL };

	return fuse_main(3, arguments, &operations, NULL);
}
#endif
