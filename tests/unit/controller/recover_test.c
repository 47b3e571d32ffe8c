/* A new quorum of one: what is in it, and a crash at any step leaves the old one or the new one. */
#include "controller/server/recover.h"

#include "common/base/uuid_pb.h"
#include "common/meta/security/users.h"
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/mlog/quorum_state.h"
#include "tests/lib/fakefiles.h"
#include "tests/lib/test.h"

#define DIR "/meta"
#define OFFSET 7
#define TERM 3

static struct image *two_topics(struct uuid self)
{
	struct image *im = image_new();
	struct uuid ids[] = { self, { { 2 } }, { { 3 } } };
	Weir__Voter voter[3], *voters[3];
	char host[] = "localhost";
	Weir__VotersRecord all = WEIR__VOTERS_RECORD__INIT;
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;

	for (int i = 0; i < 3; i++) {
		voters[i] = &voter[i];
		weir__voter__init(&voter[i]);
		voter[i].id = 101 + i;
		voter[i].directory_id = uuid_bytes(&ids[i]);
		voter[i].host = host;
		voter[i].port = 9093;
	}
	all.voters = voters;
	all.n_voters = 3;
	m.body_case = WEIR__METADATA_RECORD__BODY_VOTERS;
	m.voters = &all;
	EXPECT_OK(image_apply(im, &m));
	for (int i = 0; i < 2; i++) {
		Weir__TopicRecord t = WEIR__TOPIC_RECORD__INIT;
		Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;

		t.name = (char[]){ (char)('a' + i), 0 };
		t.id = p.topic_id = uuid_bytes(&ids[i + 1]);
		m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
		m.topic = &t;
		EXPECT_OK(image_apply(im, &m));
		p.replicas = p.isr = (int32_t[]){ 1 };
		p.n_replicas = p.n_isr = 1;
		p.leader = 1;
		p.leader_epoch = 5;
		m.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
		m.partition = &p;
		EXPECT_OK(image_apply(im, &m));
	}
	return im;
}

static void dump(void *state, void (*each)(void *arg, const Weir__MetadataRecord *), void *arg)
{
	image_dump(state, each, arg);
}

/* Controller 101 of three, stopped. */
static void survivor(struct fakefs *fs)
{
	Weir__QuorumState state = WEIR__QUORUM_STATE__INIT;
	struct quorum_state_file file = { .file = NULL };
	struct meta_dir home;
	struct uuid self;
	struct image *im;
	uint8_t packed[64];
	char why[512];

	fakefs_init(fs, 1);
	EXPECT_OK(meta_dir_open(&fs->env, DIR, 101, STR("c"), &home, why, sizeof(why)));
	EXPECT_OK(uuid_parse(str_of(home.directory_id), &self));
	meta_dir_close(&home);
	im = two_topics(self);
	EXPECT_OK(mlog_write_snapshot(&fs->env, DIR, OFFSET, TERM, dump, im));
	image_put(im);
	state.term = TERM + 1;
	state.has_is_member = state.is_member = true;
	EXPECT_OK(quorum_state_write(&fs->env, DIR, &file, packed,
				     weir__quorum_state__pack(&state, packed)));
	quorum_state_close(&file);
}

TEST(one_leads_alone_with_all_that_was_there)
{
	struct fakefs fs;
	struct recover r;
	char why[512] = "";

	survivor(&fs);
	EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why)));
	EXPECT_EQ(r.id, 101);
	EXPECT_EQ(r.term, TERM + 1);
	EXPECT(!recover_is_alone(&r));
	EXPECT_OK(recover_write(&r, why, sizeof(why)));
	recover_close(&r);
	EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why)));
	EXPECT(recover_is_alone(&r));
	EXPECT_EQ(r.image->voters[0].port, 9093);
	EXPECT_EQ(r.image->n_topics, 2);
	EXPECT(r.image->offset > OFFSET && r.term > TERM + 1);
	EXPECT(image_partition(image_topic_at(r.image, 0), 0)->leader_epoch > 5);
	recover_close(&r);
	fakefs_fini(&fs);
}

static int32_t find_adoption_epoch(const struct image *im, int32_t topic)
{
	const struct image_partition *p = image_partition(image_topic_at(im, topic), 0);

	return history_find_adoption_epoch(im, p->adoption_epoch, p->leader_epoch);
}

/* The second topic is created after the adoption, so its epochs begin again. */
TEST(recoveries_remember_which_partitions_were_adopted)
{
	struct fakefs fs;
	struct recover r;
	char why[512] = "";
	int32_t adopted = 0;

	survivor(&fs);
	EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why)));
	r.is_adoption = true;
	for (int i = 0; i < 3; i++) {
		EXPECT_OK(recover_write(&r, why, sizeof(why)));
		recover_close(&r);
		EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why)));
		if (i == 0) {
			struct image_partition p = *image_partition(image_topic_at(r.image, 1), 0);

			adopted = p.leader_epoch;
			p.leader_epoch = p.adoption_epoch = 0;
			image_set_partition(r.image, 1, 0, &p);
		}
		EXPECT_EQ(find_adoption_epoch(r.image, 0), adopted);
		EXPECT_EQ(find_adoption_epoch(r.image, 1), -1);
	}
	recover_close(&r);
	fakefs_fini(&fs);
}

/* The power fails at the n-th call that changes something, for each n. */
TEST(a_crash_leaves_the_old_quorum_or_the_new_one)
{
	bool is_done = false;
	int n_old = 0;

	for (int n = 0; !is_done && n < 1000; n++) {
		struct fakefs fs;
		struct recover r;
		char why[512] = "";

		survivor(&fs);
		EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why)));
		fs.fail_kinds = FAKE_WRITE | FAKE_SYNC | FAKE_NAME;
		fs.fail_after = n;
		is_done = recover_write(&r, why, sizeof(why)) == ERR_OK;
		EXPECT(is_done || why[0] != 0);
		recover_close(&r);
		fs.fail_after = -1;
		fakefs_power_loss(&fs);
		if (!EXPECT_OK(recover_open(&fs.env, DIR, &r, why, sizeof(why))))
			FAIL("after call %d: %s", n, why);
		EXPECT_EQ(r.image->n_topics, 2);
		EXPECT(recover_is_alone(&r) || (!is_done && r.image->n_voters == 3));
		n_old += !recover_is_alone(&r);
		recover_close(&r);
		fakefs_fini(&fs);
	}
	EXPECT(is_done && n_old > 5);
}

TEST(what_cannot_vote_again_is_refused)
{
	struct fakefs fs;
	struct recover r;
	char why[512] = "";

	survivor(&fs);
	EXPECT_OK(fs.env.files->unlink(&fs.env, DIR "/quorum-state"));
	EXPECT_EQ(recover_open(&fs.env, DIR, &r, why, sizeof(why)), ERR_CORRUPT);
	EXPECT(strstr(why, "quorum-state is missing") != NULL);
	fakefs_fini(&fs);
}

/* The row without a name is the cluster's secret. */
static struct image *make_users(const char *name)
{
	struct image *im = image_new();
	Weir__UserRecord m = WEIR__USER_RECORD__INIT;

	m.name = (char[]){ "" };
	m.has_salt = true;
	m.salt = (ProtobufCBinaryData){ 1, (uint8_t[]){ 1 } };
	EXPECT_OK(users_apply(&im->users, &m));
	m.name = (char *)(uintptr_t)name;
	m.mechanism = USER_SCRAM_256;
	m.has_iterations = m.has_stored_key = m.has_server_key = true;
	m.iterations = 4096;
	m.stored_key = m.server_key = (ProtobufCBinaryData){ 32, (uint8_t[32]){ 0 } };
	if (name)
		EXPECT_OK(users_apply(&im->users, &m));
	return im;
}

static bool keeps_secret(const char *saved_user, const char *current_user)
{
	struct recover r = { .image = make_users(saved_user), .home.cluster_id = "cluster" };
	bool is_kept;

	recover_replace(&r, make_users(current_user), "cluster");
	is_kept = !str_null(users_secret(r.image->users));
	image_put(r.image);
	return is_kept;
}

/* A controller creates the user of cluster.admin.file only while there is no secret. */
TEST(the_first_user_returns_if_a_recovery_loses_every_password)
{
	EXPECT(!keeps_secret("admin", "ops"));
	EXPECT(keeps_secret("admin", "admin"));
	EXPECT(keeps_secret("admin", NULL));
}
