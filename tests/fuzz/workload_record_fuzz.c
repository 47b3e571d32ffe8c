/* workload_record_fuzz.c - arbitrary bytes as a key, a line end and a record of the workload. */
#include "common/base/text.h"
#include "controller/cli/chaos/workload/workload_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str rest = { (const char *)bytes, n }, key = { 0 };
	char formatted[WORKLOAD_RECORD_MAX];
	struct workload_record record, again;

	(void)str_cut(&rest, '\n', &key);
	key = key.n > 0 ? key : str_of(NULL);
	if (workload_record_parse(key, rest, 1, &record))
		ASSERT(str_eq(rest, workload_record_format(&record, 1, formatted)));
	record.key = 0;
	ASSERT(workload_record_parse(str_of(NULL), workload_record_format(&record, 1, formatted), 1,
				     &again));
	ASSERT(again.value == record.value && again.topic == record.topic);
	return 0;
}
