/* store_options.c - see store_options.h. */
#include "common/env/store_options.h"

#define OPTION(suffix, kind, field)                                                                \
	.name = "remote.storage." suffix, .type = (kind), .at = offsetof(struct store_conf, field)

static const struct conf_row rows[STORE_OPTION_ROWS] = {
	{ OPTION("url", CONF_STR, url),
	  .doc = "the store of tiered storage: s3://BUCKET/PREFIX, or file:///PATH of a directory "
		 "that all brokers share" },
	{ OPTION("s3.endpoint", CONF_STR, endpoint),
	  .doc = "the S3 server's URL; otherwise AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or "
		 "Amazon's for the region" },
	{ OPTION("s3.region", CONF_STR, region),
	  .doc = "the bucket's region; otherwise AWS_REGION, AWS_DEFAULT_REGION, or us-east-1 if "
		 "an endpoint is given" },
	{ OPTION("s3.addressing", CONF_ENUM, addressing), .def = "auto", .values = "auto,path,host",
	  .doc = "where requests name the bucket; auto: in the path if an endpoint is given or the "
		 "name has a dot" },
	{ OPTION("s3.ca.file", CONF_STR, ca_file),
	  .doc = "a PEM file with the S3 server's CAs; otherwise AWS_CA_BUNDLE, or the system's" },
	{ OPTION("s3.timeout.ms", CONF_I32, timeout_ms), .min = 100, .max = 600000, .def = "10000",
	  .doc = "a request fails after this time without progress" },
	{ OPTION("s3.access.key.id", CONF_STR, access_key_id),
	  .doc = "the access key; otherwise credentials come from a file, from AWS_* variables or "
		 "from a role" },
	{ OPTION("s3.secret.access.key", CONF_STR, secret_access_key), .is_secret = true,
	  .doc = "the access key's secret" },
	{ OPTION("s3.session.token", CONF_STR, session_token), .is_secret = true,
	  .doc = "the token of a temporary access key" },
	{ OPTION("s3.credentials.file", CONF_STR, credentials_file),
	  .doc = "a file like ~/.aws/credentials; changes need no restart" },
	{ OPTION("s3.profile", CONF_STR, profile),
	  .doc = "the profile in the credentials file; otherwise AWS_PROFILE, or default" },
	{ OPTION("s3.metadata.endpoint", CONF_STR, metadata_endpoint),
	  .doc = "the URL of EC2's instance metadata service, to use the instance's role; "
		 "otherwise AWS_EC2_METADATA_SERVICE_ENDPOINT, or none" },
};

int store_options_get_rows(struct conf_row out[STORE_OPTION_ROWS], size_t at)
{
	for (int i = 0; i < STORE_OPTION_ROWS; i++) {
		out[i] = rows[i];
		out[i].at += at;
	}
	return STORE_OPTION_ROWS;
}
