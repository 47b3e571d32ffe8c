/* open.c - see open.h. */
#include "common/store/open.h"

#include "common/store/directory.h"
#include "common/store/s3.h"

/* Messages do not quote an invalid URL, which may hold a secret. */
enum err store_open(const struct store_conf *conf, struct store **out, struct text *why)
{
	struct str url = conf->url;

	while (str_has_suffix(url, STR("/")))
		url.n--;
	if (str_has_prefix(url, STR("file:")))
		return directory_store_open(url, out, why);
	if (str_has_prefix(url, STR("s3:")))
		return s3_store_open(url, conf, out, why);
	text_printf(why, "a store's URL must be like s3://BUCKET/PREFIX or file:///PATH");
	return ERR_INVALID;
}
