/* conf.h - the options of the audit log, which brokers and controllers share. */
#pragma once
#include "common/base/conf/conf.h"

struct audit_conf {
	struct str dir; /* empty: auditing is off */
	int64_t file_bytes;
	int32_t n_files;
	bool records_reads, records_writes; /* brokers only */
};

/* `at` is the offset of the struct audit_conf in the options. */
#define AUDIT_CONF_ROWS(at)                                                                        \
	{ "audit.log.dir", NULL, CONF_STR, (at) + offsetof(struct audit_conf, dir), 0, 0, "",      \
	  .doc = "the directory of the audit log, which nodes may share; empty: no audit log" },   \
	{ "audit.log.file.bytes", NULL, CONF_I64, (at) + offsetof(struct audit_conf, file_bytes),  \
	  4096, 1 << 28, "33554432", .doc = "the size at which the audit log begins a new file" }, \
	{ "audit.log.files", NULL, CONF_I32, (at) + offsetof(struct audit_conf, n_files), 2,       \
	  10000, "32", .doc = "how many files of its audit log a node keeps" }
