#include "broker/core/share/ack_syntax.h"

static const char *check_types(const struct ack_range *r, bool is_renew_ack)
{
	if (r->n_types < 1 || (r->n_types > 1 && r->n_types - 1 != r->last - r->first))
		return "An acknowledgement batch needs one type, or one for each of its offsets.";
	for (int32_t i = 0; i < r->n_types; i++) {
		if (r->types[i] < ACK_GAP || r->types[i] > ACK_RENEW)
			return "An acknowledgement type is unknown.";
		if (r->types[i] == ACK_RENEW && !is_renew_ack)
			return "A request that renews locks must set IsRenewAck.";
	}
	return NULL;
}

const char *ack_syntax_check(const struct ack_range *ranges, int32_t n, bool is_renew_ack)
{
	for (int32_t i = 0; i < n; i++) {
		const struct ack_range *r = &ranges[i];
		const char *why;

		if (r->first < 0 || r->first > r->last || r->last == INT64_MAX)
			return "The offsets of an acknowledgement batch are not a valid range.";
		if (i > 0 && r->first <= ranges[i - 1].last)
			return "Acknowledgement batches must ascend and must not overlap.";
		if ((why = check_types(r, is_renew_ack)))
			return why;
	}
	return NULL;
}
