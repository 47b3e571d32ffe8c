/* describe.h - DescribeGroups, ListGroups and DeleteGroups: `work` of a coord_request. */
#pragma once
#include "broker/coord/coord.h"

/* out: describe_groups_response_group */
void coord_describe(struct coord *, struct coord_request *);
/* in, out: list_groups_request, _response; adds the groups of this coordinator. */
void coord_list(struct coord *, struct coord_request *);
/* out: delete_groups_response_result */
void coord_delete_group(struct coord *, struct coord_request *);
