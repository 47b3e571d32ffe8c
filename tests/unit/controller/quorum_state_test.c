/* Damage to the file that keeps a controller's term and vote. */
#include "controller/server/mlog/quorum_state.h"

#include "tests/lib/test.h"
#include "tests/unit/controller/mlogkit.h"

static void flip_state_byte(struct mlogkit *r, int64_t at)
{
	struct file *f = NULL;
	uint8_t byte;
	size_t got;

	EXPECT_OK(
		r->fs.env.files->open(&r->fs.env, DIR "/quorum-state", FILE_READ | FILE_WRITE, &f));
	EXPECT_OK(f->ops->read(f, &byte, 1, at, &got));
	byte ^= 1;
	EXPECT_OK(f->ops->writev(f, &(struct file_iov){ &byte, 1 }, 1, at));
	file_put(f);
}

TEST(damage_to_one_slot_takes_no_vote_back)
{
	for (int slot = 0; slot < 2; slot++) {
		struct mlogkit r;

		mlogkit_init(&r);
		EXPECT_OK(mlogkit_open(&r));
		for (int64_t term = 1; term <= 3; term++) {
			mlogkit_put_term(&r, term);
			EXPECT(mlogkit_run());
		}
		mlogkit_close(&r);
		flip_state_byte(&r, slot * QUORUM_SLOT + 17);
		EXPECT_OK(mlogkit_open(&r));
		EXPECT_EQ(mlog_state(r.log)->vote, 3);
		mlogkit_fini(&r);
	}
}
