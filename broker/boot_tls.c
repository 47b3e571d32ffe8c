#include "broker/boot_tls.h"

#include "broker/shard/tls/tls_overrides.h"

enum err boot_tls_open(struct boot *p, char *why, size_t cap)
{
	struct broker *b = &p->broker;
	enum err e = tls_overrides_open(b, p->env[0], why, cap);

	for (int i = 0; i < b->n_shards && !e; i++) {
		p->env[i]->to_brokers = b->tls[p->conf.inter_broker];
		p->env[i]->to_controllers = b->tls[TLS_TO_CONTROLLERS];
	}
	return e;
}

void boot_tls_close(struct boot *p)
{
	tls_overrides_close(&p->broker);
}
