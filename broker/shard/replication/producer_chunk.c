/* producer_chunk.c - one chunk of the producer state that a leader sends to a follower: builds it,
 * and drops it when it is no longer needed. */
#include "broker/log/format/producer_file.h"
#include "broker/shard/partition/epoch_list.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/producer_rows.h"
#include "broker/shard/serve/read.h"
#include "kafka/fetch.h"

void producer_sync_again(struct partition *p)
{
	producer_sync_free(p);
	p->sync.is_done = false;
	p->sync.next_id = 0;
}

void producer_sync_free(struct partition *p)
{
	if (p->sync.piece)
		producers_fini(p->sync.piece);
	mem_free(p->sync.piece);
	p->sync.piece = NULL;
}

void producer_sync_give(const struct partition *p, struct read_op *op, int32_t *room)
{
	const struct producer_entry **v;
	struct producer_row *rows;
	int32_t n = i32_min(*room, producers_count(&p->producers)), n_rows;
	size_t size;

	if (op->producers_from < 0 || *room == 0)
		return;
	v = mem_alloc(sizeof(*v) * (size_t)(n + 1));
	n = producers_rows(&p->producers, op->producers_from, v, n);
	rows = mem_alloc(sizeof(*rows) * (size_t)n * PRODUCER_ROWS_MAX + 1);
	n_rows = producer_rows_of(v, n, rows);
	size = producer_file_size(n_rows);
	op->producers = mem_alloc(sizeof(*op->producers) + size);
	producer_file_encode(rows, n_rows, (uint8_t *)(op->producers + 1));
	*op->producers = (struct fetch_response_producers){
		.end_offset = plog_end(p->log),
		.next_id = n == *room && v[n - 1]->id < INT64_MAX ? v[n - 1]->id + 1 : -1,
		.snapshot = { (const char *)(op->producers + 1), size },
		.last_epoch = p->mirroring.is_copy ? epoch_list_get_last(p) : EPOCH_NONE,
	};
	*room -= n;
	mem_free(rows);
	mem_free(v);
}

void producer_sync_release(struct read_op *op)
{
	mem_free(op->producers);
	op->producers = NULL;
}
