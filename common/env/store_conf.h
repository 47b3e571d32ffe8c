/* store_conf.h - the options remote.storage.*, which brokers and `weir` share. */
#pragma once
#include "common/base/base.h"

struct store_conf {
	struct str url; /* s3://BUCKET/PREFIX or file:///PATH */
	struct str endpoint, region, ca_file;
	struct str access_key_id, secret_access_key, session_token;
	struct str credentials_file, profile, metadata_endpoint;
	int32_t addressing; /* enum store_addressing */
	int32_t timeout_ms; /* without progress */
};

enum store_addressing { STORE_ADDRESSING_AUTO, STORE_ADDRESSING_PATH, STORE_ADDRESSING_HOST };
