#include "cluster/records.pb-c.h"
#include "common/meta/config/source_options.h"
#include "tests/lib/test.h"

/* `pairs` is names and values in turn, up to NULL. */
static const char *parse(struct arena *mem, struct source_options *out, const char *const *pairs)
{
	Weir__SourceOptions all = WEIR__SOURCE_OPTIONS__INIT;
	Weir__SourceOption options[8], *list[8];
	uint8_t packed[1024];

	all.options = list;
	for (; *pairs; pairs += 2, all.n_options++) {
		list[all.n_options] = &options[all.n_options];
		weir__source_option__init(list[all.n_options]);
		list[all.n_options]->name = (char *)(uintptr_t)pairs[0];
		list[all.n_options]->value = (char *)(uintptr_t)pairs[1];
	}
	return source_options_parse(
		(struct str){ (char *)packed, weir__source_options__pack(&all, packed) }, mem, out);
}

TEST(options_survive_packing)
{
	struct source_options out, in = { .has_tls = true,
					  .has_sasl = true,
					  .mechanism = SASL_SCRAM_512,
					  .user = STR("id"),
					  .password = STR("hmac"),
					  .is_delegated = true,
					  .key = STR("key"),
					  .trusted = STR("ca") };
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	for (int skips = 0; skips < 2; skips++) {
		in.skips_host_check = skips;
		EXPECT(!source_options_parse(source_options_pack(&in, &mem), &mem, &out));
		EXPECT_EQ(out.skips_host_check, skips);
	}
	EXPECT(out.is_delegated);
	EXPECT_STR(out.password, "hmac");
	EXPECT_STR(out.trusted, "ca");
	EXPECT_Z(source_options_describe(&out, &mem),
		 "SASL_SSL, SCRAM-SHA-512, client certificate");
	EXPECT(!source_options_parse((struct str){ 0 }, &mem, &out));
	EXPECT_Z(source_options_describe(&out, &mem), "PLAINTEXT");
	arena_fini(&mem);
}

TEST(files_and_unusable_options_are_refused)
{
	static const char *const cases[][8] = {
		{ "unknown", "security.protocol", "SSL", "ssl.keystore.location", "key.pem" },
		{ "security.protocol must be", "security.protocol", "TLS" },
		{ "sasl.mechanism must be", "security.protocol", "SASL_SSL", "sasl.mechanism",
		  "NTLM" },
		{ "cannot use a ticket cache", "security.protocol", "SASL_SSL", "sasl.mechanism",
		  "GSSAPI", "sasl.username", "alice" },
		{ "a username and a password", "security.protocol", "SASL_SSL", "sasl.mechanism",
		  "OAUTHBEARER" },
		{ "a username and a password", "security.protocol", "SASL_SSL", "sasl.mechanism",
		  "PLAIN", "sasl.username", "alice" },
		{ "must be https or empty", "security.protocol", "SSL",
		  "ssl.endpoint.identification.algorithm", "none" },
	};
	struct source_options out;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *why = parse(&mem, &out, cases[i] + 1);

		if (!why || !strstr(why, cases[i][0]))
			FAIL("case %zu: %s", i, why ? why : "accepted");
	}
	arena_fini(&mem);
}
