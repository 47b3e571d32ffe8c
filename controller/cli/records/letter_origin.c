/* letter_origin.c - see letter_origin.h. */
#include "controller/cli/records/letter_origin.h"

#include "common/base/text.h"
#include "common/meta/topic_names.h"

#define HEADER(name) STR("__dlq.errors." name)

bool letter_origin_is_header(struct str name)
{
	return str_has_prefix(name, HEADER(""));
}

/* Older brokers kept the headers of earlier passes.  Each pass begins with the topic. */
static struct str find_header(const struct topic_record *letter, struct str name)
{
	struct str value = { 0 };
	bool has_topic = false;

	for (size_t i = 0; i < letter->n_headers; i++) {
		bool is_topic = str_eq(letter->headers[i].key, HEADER("topic"));

		if (is_topic && has_topic)
			value = (struct str){ 0 };
		has_topic |= is_topic;
		if (str_eq(letter->headers[i].key, name))
			value = letter->headers[i].value;
	}
	return value;
}

/* Such a key is GROUP:TOPIC:PARTITION:OFFSET. */
static bool has_generated_key(const struct topic_record *letter)
{
	const struct str parts[] = { HEADER("group"), HEADER("topic"), HEADER("partition"),
				     HEADER("offset") };
	struct str rest = letter->key;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		struct str part = find_header(letter, parts[i]);

		if (part.n == 0 || (i > 0 && !str_skip_prefix(&rest, STR(":"))) ||
		    !str_skip_prefix(&rest, part))
			return false;
	}
	return rest.n == 0;
}

bool letter_origin_parse(const struct topic_record *letter, struct letter_origin *o)
{
	*o = (struct letter_origin){ .topic = find_header(letter, HEADER("topic")),
				     .omitted = find_header(letter, HEADER("copy.omitted")) };
	if (!topic_name_ok(o->topic) ||
	    parse_i32(find_header(letter, HEADER("partition")), &o->partition) ||
	    parse_i64(find_header(letter, HEADER("offset")), &o->offset) || o->partition < 0 ||
	    o->offset < 0)
		return false;
	if (!has_generated_key(letter))
		o->key = letter->key;
	/* No header marks a copy, so any content counts as one.  A tombstone has a key. */
	o->has_copy = !str_null(o->key) || !str_null(letter->value);
	for (size_t i = 0; i < letter->n_headers; i++)
		o->has_copy |= !letter_origin_is_header(letter->headers[i].key);
	o->has_copy &= str_null(o->omitted);
	return true;
}
