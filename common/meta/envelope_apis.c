#include "common/meta/envelope_apis.h"

#include "kafka/apis.h"

const struct envelope_api envelope_apis[] = {
	{ API_DESCRIBE_ACLS, 1, 3, NULL, NULL },
	{ API_CREATE_ACLS, 1, 3, "creations", "results" },
	{ API_DELETE_ACLS, 1, 3, "filters", "filter_results" },
	{ API_DESCRIBE_CONFIGS, 1, 4, "resources", "results" },
	{ API_INCREMENTAL_ALTER_CONFIGS, 0, 1, "resources", "responses" },
	{ API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, NULL, NULL },
	{ API_LIST_PARTITION_REASSIGNMENTS, 0, 0, NULL, NULL },
	{ API_UPDATE_FEATURES, 0, 2, NULL, NULL },
	{ API_UNREGISTER_BROKER, 0, 0, NULL, NULL },
	{ API_ADD_RAFT_VOTER, 0, 1, NULL, NULL },
	{ API_REMOVE_RAFT_VOTER, 0, 0, NULL, NULL },
	{ API_UNREGISTER_CONTROLLER, 0, 0, NULL, NULL },
};
const int n_envelope_apis = (int)ARRAY_LEN(envelope_apis);

const struct envelope_api *envelope_api_find(int key, int version)
{
	for (int i = 0; i < n_envelope_apis; i++) {
		const struct envelope_api *api = &envelope_apis[i];

		if (api->key == key && version >= api->min && version <= api->max)
			return api;
	}
	return NULL;
}
