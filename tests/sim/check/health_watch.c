/* health_watch.c - see health_watch.h. */
#include "tests/sim/check/health_watch.h"

#include "common/wire/kerr.h"
#include "controller/server/kafka_port.h"
#include "kafka/fetch.h"
#include "kafka/offset_commit.h"
#include "kafka/produce.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/workload/client.h"

#define UNREPORTED_US 10000000
#define ALARM_US 30000000
#define SAMPLE_US 250000
#define STREAK_GAP_US (ASK_TIMEOUT_US + 1000000) /* longer: the client has stopped trying */

enum grade health_watch_judge(const struct cluster *c, enum health_service service)
{
	const struct sim_node *active = cluster_active(c);
	Weir__Response response = WEIR__RESPONSE__INIT;
	struct arena_mark mark;
	struct health h;
	struct node *n;

	if (!active || active->machine->state == MACHINE_PAUSED)
		return GRADE_UNKNOWN;
	n = active->controller->node;
	mark = arena_mark(&n->scratch);
	rpc_describe_controller(n, &response);
	health_of_cluster(
		&n->scratch,
		&(struct health_facts){ .image = n->stable, .controller = response.controller },
		&h);
	arena_release(&n->scratch, mark);
	return h.services[service];
}

/* A missing topic is not among these, because the operator deletes topics on purpose. */
static bool is_fault_of_cluster(int16_t code)
{
	return code == KERR_REQUEST_TIMED_OUT || code == KERR_KAFKA_STORAGE_ERROR ||
	       code == KERR_NOT_LEADER_OR_FOLLOWER || code == KERR_NOT_ENOUGH_REPLICAS ||
	       code == KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND || code == KERR_NOT_COORDINATOR ||
	       code == KERR_COORDINATOR_NOT_AVAILABLE || code == KERR_COORDINATOR_LOAD_IN_PROGRESS;
}

static bool has_failed(int api_key, const void *response)
{
	const struct produce_response *produced = response;
	const struct offset_commit_response *committed = response;
	const struct fetch_response *fetched = response;

	if (!response)
		return true;
	if (api_key == API_PRODUCE)
		return is_fault_of_cluster(produced->responses->partition_responses->error_code);
	if (api_key == API_OFFSET_COMMIT)
		return is_fault_of_cluster(committed->topics->partitions->error_code);
	for (int32_t i = 0; i < fetched->n_responses; i++)
		for (int32_t k = 0; k < fetched->responses[i].n_partitions; k++)
			if (is_fault_of_cluster(fetched->responses[i].partitions[k].error_code))
				return true;
	return false;
}

void health_watch_note_response(struct client *client, int broker, int api_key,
				const void *response)
{
	enum health_service service = api_key == API_PRODUCE         ? SERVICE_WRITES
				      : api_key == API_FETCH         ? SERVICE_READS
				      : api_key == API_OFFSET_COMMIT ? SERVICE_COMMITS
								     : SERVICES;
	int64_t now_us = client->cluster->world->now_us;
	struct failure_streak *s;

	if (service == SERVICES || !client->is_health_witness)
		return;
	s = &client->streaks[service][broker];
	if (!has_failed(api_key, response)) {
		*s = (struct failure_streak){ 0 };
		return;
	}
	if (s->last_us > 0 && now_us - s->last_us < SAMPLE_US)
		return;
	if (s->last_us == 0 || now_us - s->last_us > STREAK_GAP_US ||
	    health_watch_judge(client->cluster, service) != GRADE_OK)
		s->first_us = now_us;
	s->last_us = now_us;
	if (now_us - s->first_us >= UNREPORTED_US)
		rule_broken(92, "the %s of %s at broker %d", health_service_names[service],
			    client->machine->name, broker + 1);
}

void health_watch_await_all_clear(struct cluster *c)
{
	int64_t until_us = c->world->now_us + ALARM_US;

	for (enum health_service service = 0; service < SERVICES; service++)
		while (health_watch_judge(c, service) != GRADE_OK) {
			if (c->world->now_us >= until_us)
				rule_broken(93, "%s: %s", health_service_names[service],
					    health_format_outcome(health_watch_judge(c, service)));
			world_run(c->world, SAMPLE_US);
		}
}
