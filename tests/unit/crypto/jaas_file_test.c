/* JAAS files as Kafka's users have them. */
#include "common/crypto/jaas.h"

#include "tests/lib/test.h"

static const char usual[] =
	"// for all listeners\r\n"
	"KafkaServer {\r\n"
	"  com.sun.security.auth.module.Krb5LoginModule required keyTab=\"${dir}/k\" "
	"debug=true;\r\n"
	"  org.apache.kafka.common.security.plain.PlainLoginModule required\r\n"
	"  /* password=\"old\"; }; */ password=\"first\"\r\n"
	"  // password=\"older\";\r\n"
	"  password=\"a\\\"};//b\";\r\n"
	"  org.apache.kafka.common.security.scram.ScramLoginModule required password=scram;\r\n"
	"};\r\n"
	"KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required "
	"password=\"client\"; };\n"
	"sasl_ssl.KafkaServer{org.apache.kafka.common.security.plain.PlainLoginModule required "
	"password=\"own\";};";
static char sentence[512];

/* Returns the module's password, "none" without a module, or the error. */
static const char *find_password(const char *file, const char *listener, enum sasl_mechanism m)
{
	struct str module;
	struct text out;
	struct arena a;
	struct jaas j;

	text_init(&out, sentence, sizeof(sentence));
	if (!jaas_find_module("f", str_of(file), str_of(listener), m, &module, &out))
		return sentence;
	if (str_null(module))
		return "none";
	arena_init(&a, JAAS_ARENA_BYTES);
	if (EXPECT(!jaas_read(&a, module, &j)))
		text_str(&out, jaas_get(&j, STR("password")));
	arena_fini(&a);
	return sentence;
}

TEST(a_mechanism_gets_its_module_from_the_listeners_section_or_the_general_one)
{
	EXPECT_Z(find_password(usual, "OTHER", SASL_PLAIN), "a\"};//b");
	EXPECT_Z(find_password(usual, "OTHER", SASL_SCRAM_512), "scram");
	EXPECT_Z(find_password(usual, "OTHER", SASL_BEARER), "none");
	EXPECT_Z(find_password(usual, "SASL_SSL", SASL_PLAIN), "own");
	EXPECT_Z(find_password(usual, "SASL_SSL", SASL_SCRAM_256), "none");
	EXPECT_Z(find_password("KafkaClient { PlainLoginModule required; };", "A", SASL_PLAIN),
		 "none");
}

TEST(a_mistake_is_named_with_its_line_and_without_secrets)
{
	static const char *const bad[][2] = {
		{ "KafkaServer {\nPlainLoginModule required a=\"s3cret\"\n};",
		  "f:3: a login module must end with a semicolon" },
		{ "KafkaServer { PlainLoginModule required a=\"s3cret\"; }",
		  "f:1: a section must" },
		{ "KafkaServer { PlainLoginModule required a=\"s3cret\";", "f:1: a section must" },
		{ "PlainLoginModule required a=\"s3cret\";", "f:1: a section must" },
		{ "KafkaServer { PlainLoginModule required a=\"s3cret; };", "quote" },
		{ "KafkaServer {\nPlainLoginModule required a=\"s3cret\nb=\"s3cret\";\n};",
		  "f:2: a login module has a quote that does not end" },
		{ "KafkaServer { PlainLoginModule required a=\"${s3cret}\"; };", "placeholder" },
		{ "KafkaServer { };\nKafkaServer { };", "f:2: a section is there twice" },
		{ "KafkaServer { PlainLoginModule required; PlainLoginModule required; };",
		  "twice" },
	};

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		const char *why = find_password(bad[i][0], "A", SASL_PLAIN);

		if (!strstr(why, bad[i][1]) || strstr(why, "s3cret"))
			FAIL("%s: %s", bad[i][0], why);
	}
}
