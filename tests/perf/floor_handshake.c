/* floor_handshake.c - the server's CPU time for a bare OpenSSL handshake with X25519, in memory.
 *
 *   floor_handshake KEYSTORE.pem
 *
 * The file has the private key and the certificate chain.  Prints server_us. */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <time.h>

#include "tests/perf/lib/args.h"

enum { HANDSHAKES = 500, FLIGHTS_MAX = 10 };

static double read_cpu_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static bool run_handshake(SSL_CTX *of_server, SSL_CTX *of_client, double *server_us)
{
	SSL *client = SSL_new(of_client), *server;
	BIO *ends[2];
	bool is_done = false;

	BIO_new_bio_pair(&ends[0], 0, &ends[1], 0);
	SSL_set_bio(client, ends[0], ends[0]);
	*server_us -= read_cpu_us();
	server = SSL_new(of_server);
	SSL_set_bio(server, ends[1], ends[1]);
	for (int i = 0; i < FLIGHTS_MAX && !is_done; i++) {
		*server_us += read_cpu_us();
		SSL_connect(client);
		*server_us -= read_cpu_us();
		is_done = SSL_accept(server) == 1;
	}
	SSL_free(server);
	*server_us += read_cpu_us();
	SSL_free(client);
	return is_done;
}

int main(int argc, char **argv)
{
	SSL_CTX *server = SSL_CTX_new(TLS_server_method());
	SSL_CTX *client = SSL_CTX_new(TLS_client_method());
	double server_us = 0;

	if (argc != 2)
		args_usage("floor_handshake KEYSTORE.pem");
	bool is_fine = SSL_CTX_use_certificate_chain_file(server, argv[1]) == 1 &&
		       SSL_CTX_use_PrivateKey_file(server, argv[1], SSL_FILETYPE_PEM) == 1 &&
		       SSL_CTX_set1_groups_list(server, "X25519") == 1 &&
		       SSL_CTX_set1_groups_list(client, "X25519") == 1;

	for (int i = 0; i < HANDSHAKES && is_fine; i++)
		is_fine = run_handshake(server, client, &server_us);
	if (is_fine)
		printf("server_us=%.0f\n", server_us / (double)HANDSHAKES);
	ERR_print_errors_fp(stderr);
	SSL_CTX_free(server);
	SSL_CTX_free(client);
	return !is_fine;
}
