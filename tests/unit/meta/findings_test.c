#include "common/meta/health/findings.h"

#include "common/meta/health/health.h"
#include "common/meta/health/settings.h"
#include "tests/lib/test.h"

#define BROKERS 3

static struct image *make_image(void)
{
	struct image *im = image_new();

	for (int32_t id = 1; id <= BROKERS; id++) {
		Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
		Weir__BrokerRecord r = WEIR__BROKER_RECORD__INIT;
		uint8_t incarnation[16] = { 1 };

		r.id = id;
		r.incarnation = (ProtobufCBinaryData){ 16, incarnation };
		m.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
		m.broker = &r;
		EXPECT_OK(image_apply(im, &m));
	}
	return im;
}

static void set_config(struct image *im, const char *broker, const char *value)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord r = WEIR__CONFIG_RECORD__INIT;

	r.resource_type = IMAGE_BROKER;
	r.resource = (char *)(uintptr_t)broker;
	r.name = (char *)(uintptr_t)"message.max.bytes";
	r.value = (char *)(uintptr_t)value;
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &r;
	EXPECT_OK(image_apply(im, &m));
}

/* Whether the finding contains `words`; with NULL, whether there is none.  A NULL value is a
 * broker that reports no settings. */
static bool comparison_says(const struct image *im, const char *const values[BROKERS],
			    bool is_digest, const char *words)
{
	Weir__Setting one[BROKERS], *items[BROKERS];
	Weir__Settings settings[BROKERS];
	const Weir__Settings *of[BROKERS];
	const Weir__NodeFinding *f;
	Weir__NodeFindings *all;
	struct arena mem;
	bool ok;

	for (int i = 0; i < BROKERS; i++) {
		weir__setting__init(items[i] = &one[i]);
		one[i].name = (char *)(uintptr_t)"message.max.bytes";
		one[i].value = (char *)(uintptr_t)values[i];
		one[i].is_digest = is_digest;
		weir__settings__init(&settings[i]);
		settings[i].items = &items[i];
		settings[i].n_items = 1;
		of[i] = values[i] ? &settings[i] : NULL;
	}
	arena_init(&mem, 1 << 20);
	all = findings_new(&mem);
	settings_compare(&mem, im, of, all);
	f = findings_get(all, CHECK_SETTINGS);
	ok = words ? f && f->count == 1 && strstr(f->details[0], words) : f == NULL;
	arena_fini(&mem);
	return ok;
}

#define VALUES(...) ((const char *const[]){ __VA_ARGS__ })

TEST(settings_are_compared_as_they_apply)
{
	struct image *im = make_image();

	EXPECT(comparison_says(im, VALUES("1", "1", "1"), false, NULL));
	EXPECT(comparison_says(im, VALUES("true", "TRUE", NULL), false, NULL));
	EXPECT(comparison_says(im, VALUES("1", "2", "1"), false,
			       "is 1 at brokers 1,3 and 2 at broker 2:"));
	EXPECT(comparison_says(im, VALUES("ab", "cd", ""), true,
			       "is one value at broker 1 and another value at broker 2 and not set "
			       "at broker 3:"));
	set_config(im, "", "5");
	EXPECT(comparison_says(im, VALUES("1", "2", "1"), false, NULL));
	set_config(im, "3", "7");
	EXPECT(comparison_says(im, VALUES("1", "1", "1"), false,
			       "is 5 at brokers 1,2 and 7 at broker 3:"));
	image_put(im);
}

static const struct finding *find_check(const struct health *h, enum node_check check)
{
	for (int i = 0; i < h->n; i++)
		if (strcmp(h->v[i].check, node_checks[check].name) == 0)
			return &h->v[i];
	return NULL;
}

TEST(findings_of_several_nodes_become_one_check)
{
	Weir__ControllerState state = WEIR__CONTROLLER_STATE__INIT;
	Weir__BrokerCondition condition = WEIR__BROKER_CONDITION__INIT;
	Weir__BrokerState broker = WEIR__BROKER_STATE__INIT, *brokers[] = { &broker };
	struct image *im = make_image();
	struct health_facts facts = { .image = im, .controller = &state };
	const struct finding *f;
	struct arena mem;
	struct health h;

	arena_init(&mem, 1 << 20);
	state.brokers = brokers;
	state.n_brokers = 1;
	broker.id = 1;
	broker.connected = true;
	broker.condition = &condition;
	state.findings = findings_new(&mem);
	condition.findings = findings_new(&mem);
	health_of_cluster(&mem, &facts, &h);
	EXPECT(find_check(&h, CHECK_CERTIFICATES) == NULL);

	findings_add(&mem, state.findings, CHECK_CERTIFICATES, GRADE_OK, "all is well");
	health_of_cluster(&mem, &facts, &h);
	f = find_check(&h, CHECK_CERTIFICATES);
	EXPECT(f && f->grade == GRADE_OK && strcmp(f->detail, "all is well") == 0);

	for (int i = 0; i < 9; i++)
		findings_add(&mem, condition.findings, CHECK_CERTIFICATES, GRADE_WARNING, "%d", i);
	health_of_cluster(&mem, &facts, &h);
	f = find_check(&h, CHECK_CERTIFICATES);
	EXPECT(f && f->can_wait && f->n_told == 9 && strcmp(f->detail, "0; 1; 2; 3; 4") == 0);

	findings_add(&mem, state.findings, CHECK_CERTIFICATES, GRADE_CRITICAL, "expired");
	health_of_cluster(&mem, &facts, &h);
	f = find_check(&h, CHECK_CERTIFICATES);
	EXPECT(f && f->grade == GRADE_CRITICAL && !f->can_wait && f->n_told == 10);

	state.findings->items[0]->grade = 77; /* of a later release, or corrupt */
	broker.connected = false;
	health_of_cluster(&mem, &facts, &h);
	EXPECT(find_check(&h, CHECK_CERTIFICATES) == NULL);
	arena_fini(&mem);
	image_put(im);
}
