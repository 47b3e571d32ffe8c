#include "controller/server/first_user.h"

#include "common/base/log.h"
#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/crypto/jaas.h"
#include "common/crypto/sasl.h"
#include "common/env/config_providers.h"

#define FILE_BYTES_MAX 65536
#define CHANCE_BYTES 24
#define PATH_BYTES 4096 /* the kernel takes no longer ones */
#define ARENA_BYTES (JAAS_ARENA_BYTES + CONFIG_PROVIDERS_ARENA_BYTES)

struct first {
	struct env *env;
	struct arena mem;
	char path[PATH_BYTES];
	struct str user, password;
};

static enum err read_file(struct first *f, const char *path, size_t max, struct str *out)
{
	char *at = arena_must(&f->mem, max);
	struct file *file;
	enum err e = f->env->files->open(f->env, path, FILE_READ, &file);

	if (e)
		return e;
	out->at = at;
	e = f->env->files->read(file, at, max, 0, &out->n);
	file_put(file);
	return e;
}

/* The actor's own generator is no source of passwords: others see what it gives. */
static enum err write_new(struct first *f)
{
	static const char text[] =
		"# The cluster's first user: weir --command-config FILE, and Kafka's tools\n"
		"security.protocol=SASL_PLAINTEXT\n"
		"sasl.mechanism=SCRAM-SHA-512\n"
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
		"required username=\"admin\" password=\"%.*s\";\n";
	const struct files_ops *files = f->env->files;
	struct str chance, all;
	struct file_iov out;
	struct file *file;
	enum err e = read_file(f, "/dev/urandom", CHANCE_BYTES, &chance);

	if (e || chance.n < CHANCE_BYTES)
		return e ? e : ERR_IO;
	chance = base64_of(&f->mem, chance);
	all = arena_printf(&f->mem, text, (int)chance.n, chance.at);
	out = (struct file_iov){ all.at, all.n };
	if ((e = files->open(f->env, f->path,
			     FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE | FILE_SECRET, &file)))
		return e;
	e = files->writev(file, &out, 1, 0);
	if (!e)
		e = files->sync(file);
	file_put(file);
	if (e) /* half of it would stand in the way of the next try */
		(void)!files->unlink(f->env, f->path);
	return e;
}

static bool find_user(struct first *f, struct str text)
{
	struct properties *p = properties_new(text);
	struct property one;
	const char *why;
	struct jaas j;

	while (!properties_next(p, &one, &why))
		if (str_eq(one.key, STR("sasl.jaas.config")) &&
		    !jaas_read(&f->mem, one.value, &j)) {
			f->user = jaas_get(&j, STR("username"));
			f->password = jaas_get(&j, STR("password"));
		}
	properties_free(p);
	return f->user.n > 0 && f->password.n > 0;
}

static void make_user(struct node *n, struct first *f)
{
	static const int32_t all[] = { USER_SCRAM_256, USER_SCRAM_512 };
	Weir__UserRecord *v[ARRAY_LEN(all)];
	Weir__AlterUsers m = WEIR__ALTER_USERS__INIT;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_USERS, .alter_users = &m };
	struct asked_by nobody = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		v[i] = user_record_new(&f->mem, f->user, all[i], SCRAM_ITERATIONS_MIN, f->password,
				       sasl_nonce(&f->mem, &f->env->prng));
	m.users = v;
	m.n_users = ARRAY_LEN(all);
	if (!node_submit(n, &cmd, &nobody))
		log_info("controller", "created the cluster's first user", F_STR("user", f->user),
			 F_Z("cluster.admin.file", f->path));
}

void first_user(struct node *n)
{
	struct str path = n->options->admin_file, text;
	struct first f = { .env = n->env };
	struct config_providers providers = { .mem = &f.mem };
	char why[1024];
	enum err e;

	if (path.n == 0 || !str_null(users_secret(n->ctl.image->users)))
		return;
	path.n = size_min(path.n, sizeof(f.path) - 1);
	memcpy(f.path, path.at, path.n);
	arena_init(&f.mem, ARENA_BYTES);
	e = read_file(&f, f.path, FILE_BYTES_MAX, &text);
	if (e == ERR_NOT_FOUND && !(e = write_new(&f)))
		e = read_file(&f, f.path, FILE_BYTES_MAX, &text);
	if (!e)
		config_providers_scan(&providers, text);
	if (!e && config_providers_resolve_file(&providers, f.path, &text, why, sizeof(why)))
		log_error("controller", "cannot create the cluster's first user", F_Z("why", why));
	else if (!e && find_user(&f, text))
		make_user(n, &f);
	else
		log_error("controller",
			  "cannot create the cluster's first user: its file must be writable, or "
			  "have sasl.jaas.config with username and password",
			  F_Z("cluster.admin.file", f.path),
			  F_Z("error", e ? err_text(e) : "the file names no user"));
	arena_fini(&f.mem);
}
