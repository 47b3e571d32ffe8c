#include "common/meta/config/ip_overrides.h"

#include "common/base/ip.h"
#include "common/base/text.h"

static bool parse_address(struct str text, struct ip *out)
{
	if (text.n > 2 && text.at[0] == '[' && text.at[text.n - 1] == ']')
		text = (struct str){ text.at + 1, text.n - 2 };
	return ip_parse(text, out);
}

/* The count follows the last colon, because an IPv6 address has colons too. */
static bool parse_entry(struct str entry, struct ip *address, int32_t *count)
{
	size_t n = entry.n;

	while (n > 0 && entry.at[n - 1] != ':')
		n--;
	return n > 0 && parse_address(str_trim((struct str){ entry.at, n - 1 }), address) &&
	       !parse_i32(str_trim((struct str){ entry.at + n, entry.n - n }), count) &&
	       *count >= 0;
}

enum err ip_overrides_check(struct str list, char *why, size_t cap)
{
	struct str entry;
	struct ip address;
	int32_t count;
	struct text t;

	while (list.n > 0 && str_cut(&list, ',', &entry)) {
		entry = str_trim(entry);
		if (entry.n == 0 || parse_entry(entry, &address, &count))
			continue;
		text_init(&t, why, cap);
		text_printf(
			&t,
			"max.connections.per.ip.overrides: '%.*s' is not IP-ADDRESS:COUNT; host "
			"names are not resolved",
			(int)size_min(entry.n, 100), entry.at);
		return ERR_INVALID;
	}
	return ERR_OK;
}

int32_t ip_overrides_find(struct str list, struct str address)
{
	struct ip wanted, one;
	struct str entry;
	int32_t found = -1, count;

	if (list.n == 0 || !parse_address(address, &wanted))
		return -1;
	while (str_cut(&list, ',', &entry))
		if (parse_entry(entry, &one, &count) && memcmp(&one, &wanted, sizeof(one)) == 0)
			found = count;
	return found;
}
