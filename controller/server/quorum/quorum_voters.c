/* quorum_voters.c - who votes: as records, hellos and quorum-state write it down, and back. */
#include "common/base/uuid_pb.h"
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/quorum/quorum_priv.h"

#define RECORD_TIME 0x08   /* protobuf's tag of MetadataRecord.time_ms */
#define RECORD_VOTERS 0x72 /* and of .voters */

static bool read_voter(const Weir__Voter *from, struct quorum_voter *to)
{
	*to = (struct quorum_voter){ .who.id = from->id, .addr.port = from->port };
	if (!uuid_of(&from->directory_id, &to->who.directory) ||
	    strlen(from->host) >= sizeof(to->addr.host))
		return false;
	memcpy(to->addr.host, from->host, strlen(from->host));
	return true;
}

bool quorum_read_voters(Weir__Voter *const *rows, size_t n, struct quorum_voters *out)
{
	bool is_whole = n <= RAFT_VOTERS_MAX;

	out->n = 0;
	for (size_t i = 0; i < n && i < RAFT_VOTERS_MAX; i++)
		is_whole &= read_voter(rows[i], &out->v[out->n++]);
	return is_whole;
}

void quorum_write_voters(const struct quorum_voters *from, struct quorum_rows *to)
{
	for (int32_t i = 0; i < from->n; i++) {
		const struct quorum_voter *v = &from->v[i];
		Weir__Voter *row = to->list[i] = &to->row[i];

		weir__voter__init(row);
		row->id = v->who.id;
		row->directory_id = uuid_bytes(&v->who.directory);
		row->host = (char *)(uintptr_t)v->addr.host;
		row->port = v->addr.port;
	}
}

struct raft_voters quorum_set_of(const struct quorum_voters *from)
{
	struct raft_voters set = { .n = from->n };

	for (int32_t i = 0; i < from->n; i++)
		set.v[i] = from->v[i].who;
	return set;
}

/* ---- in the log ------------------------------------------------------------------------------ */

/* A look at the tags: fields are packed in the order of their numbers. */
static bool is_voters(const uint8_t *record, size_t n)
{
	size_t at = 0;

	if (n > 0 && record[0] == RECORD_TIME) {
		for (at = 1; at < n && (record[at] & 0x80) != 0;)
			at++;
		at++;
	}
	return at < n && record[at] == RECORD_VOTERS;
}

bool quorum_set_in(struct quorum *q, const uint8_t *record, size_t n, struct raft_voters *out)
{
	struct quorum_voters voters;
	Weir__MetadataRecord *m;
	bool is_set;

	if (!is_voters(record, n))
		return false;
	m = mlog_unpack(&q->scratch, record, n);
	is_set = m != NULL && m->body_case == WEIR__METADATA_RECORD__BODY_VOTERS &&
		 quorum_read_voters(m->voters->voters, m->voters->n_voters, &voters) &&
		 voters.n > 0;
	arena_reset(&q->scratch);
	if (!is_set)
		return false;
	quorum_meet_all(q, &voters);
	*out = quorum_set_of(&voters);
	return true;
}

int32_t quorum_sets_between(struct quorum *q, int64_t from, int64_t end, struct raft_voters_at *out,
			    int32_t cap)
{
	int32_t n = 0;

	for (int64_t at = from; at < end; at++) {
		const struct mlog_entry *e = mlog_entry(q->log, at);
		struct raft_voters_at set = { .end = at + 1 + e->left };

		if (!quorum_set_in(q, e->at, e->n, &set.set))
			continue;
		if (n == cap)
			memmove(out, out + 1, (size_t)--n * sizeof(*out));
		out[n++] = set;
	}
	return n;
}
