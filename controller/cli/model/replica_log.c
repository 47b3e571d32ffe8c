/* replica_log.c - see replica_log.h. */
#include "controller/cli/model/replica_log.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/offline/segments.h"

#define ASK_MS 2000

void replica_log_init(struct replica_log *log, struct topic_partition partition, int32_t broker)
{
	*log = (struct replica_log){
		.partition = partition, .broker = broker, .newest_ms = -1, .last_epoch = EPOCH_NONE
	};
}

static const struct list_offsets_response_partition *
query_offset(struct cli *cli, const struct replica_log *log, int64_t time)
{
	struct partition_tasks one = { 0 };

	dispatch_add_task(cli, &one, log->partition.topic, log->partition.partition, log->broker,
			  time);
	dispatch_list_offsets(cli, &one, UP_TO_LOG_END, ASK_MS);
	return one.v->result;
}

static struct epoch_entry query_epoch_end(struct cli *cli, const struct replica_log *log,
					  int32_t epoch)
{
	struct epoch_query q = { log->partition, log->broker, EPOCH_INSPECTOR_ID, EPOCH_NONE,
				 epoch };
	struct epoch_entry end;

	(void)offsets_query_epoch_end(cli, &q, &end);
	return end;
}

/* The largest epoch up to `epoch` that has records, and its end. */
static struct epoch_entry find_epoch_end(struct cli *cli, const struct replica_log *log,
					 int32_t epoch)
{
	int32_t n = 0;

	if (!log->is_offline)
		return query_epoch_end(cli, log, epoch);
	while (n < log->n_epochs && log->epochs[n].epoch <= epoch)
		n++;
	return (struct epoch_entry){ n > 0 ? log->epochs[n - 1].epoch : epoch,
				     n < log->n_epochs ? log->epochs[n].start_offset : log->end };
}

bool replica_log_query(struct cli *cli, struct replica_log *log)
{
	const struct list_offsets_response_partition *found = query_offset(cli, log, LIST_LATEST);

	if (!found)
		return false;
	log->end = found->offset;
	if ((found = query_offset(cli, log, LIST_MAX_TIMESTAMP)))
		log->newest_ms = found->timestamp;
	log->last_epoch = query_epoch_end(cli, log, INT32_MAX).epoch;
	return true;
}

bool replica_log_read(struct cli *cli, struct replica_log *log, const char *dir)
{
	struct partition_reader r;
	enum err e;

	log->is_offline = true;
	if (partition_reader_open(&r, cli, dir))
		return false;
	while (!(e = partition_reader_next(&r))) {
		const struct batch *b = partition_reader_batch(&r);

		if (!batch_crc_ok(b) || b->base_offset < log->end)
			break;
		if (b->leader_epoch > log->last_epoch) {
			log->last_epoch = b->leader_epoch;
			log->epochs = cli_grow_array(cli, log->epochs, log->n_epochs,
						     sizeof(*log->epochs));
			log->epochs[log->n_epochs++] =
				(struct epoch_entry){ b->leader_epoch, b->base_offset };
		}
		log->end = batch_last_offset(b) + 1;
		log->newest_ms = i64_max(log->newest_ms, b->max_timestamp_ms);
	}
	partition_reader_close(&r);
	return e == ERR_NOT_FOUND && r.n_segments > 0;
}

bool replica_log_is_newer(const struct replica_log *log, const struct replica_log *than)
{
	return log->last_epoch != than->last_epoch ? log->last_epoch > than->last_epoch
						   : log->end > than->end;
}

/* As a follower does it (KIP-279): go back to the last epoch that both logs have. */
bool replica_log_find_divergence(struct cli *cli, const struct replica_log *log,
				 const struct replica_log *newer, int64_t *offset)
{
	struct epoch_entry own = { log->last_epoch, log->end };

	*offset = log->end;
	while (own.epoch != EPOCH_NONE && own.epoch != newer->last_epoch) {
		struct epoch_entry other = find_epoch_end(cli, newer, own.epoch), earlier;

		if (other.epoch == EPOCH_NONE)
			return false;
		if (other.epoch >= own.epoch) {
			*offset = i64_min(own.start_offset, other.start_offset);
			return true;
		}
		earlier = find_epoch_end(cli, log, other.epoch);
		if (earlier.epoch == EPOCH_NONE || earlier.epoch > other.epoch)
			return false;
		own = earlier;
		*offset = own.start_offset;
	}
	return own.epoch != EPOCH_NONE;
}
