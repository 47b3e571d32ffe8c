/* samples.h - decodes the payload of a PushTelemetry into samples that are valid for Prometheus.
 *
 * org.apache.kafka.producer.request.latency.avg becomes kafka_client_producer_request_latency_avg.
 * The name of a monotonic sum ends in _total.  The prefix keeps a client from imitating a metric of
 * the broker. */
#pragma once
#include "broker/core/telemetry/subscriptions.h"
#include "common/wire/kerr.h"

#define TELEMETRY_CLIENT_SERIES_MAX 1000
#define TELEMETRY_LABELS_MAX 8
#define TELEMETRY_LABEL_BYTES_MAX 512 /* all names and values of one sample */
#define TELEMETRY_TEXT_BYTES_MAX 200  /* a metric's name, a client id */

/* Why a client or a sample was not stored. */
enum telemetry_drop {
	DROP_CLIENTS,     /* a limit was reached */
	DROP_NAMES,       /* the same */
	DROP_SERIES,      /* the same */
	DROP_LABELS,      /* too many, too long, repeated, or not UTF-8 */
	/* a histogram, an invalid name or value, a metric that was not requested */
	DROP_UNSUPPORTED,
	TELEMETRY_DROPS
};
struct telemetry_sample {
	struct str name; /* as the client has it */
	/* The name for Prometheus, then the name and value of each label, sorted by name.  A zero
	 * byte follows each of them. */
	struct str key;
	double value; /* NaN: the metric has no value now */
	bool is_delta;
};
struct telemetry_samples {
	struct telemetry_sample *v;
	int32_t n;
	struct str group_id; /* empty: the client has none */
	int64_t dropped[TELEMETRY_DROPS];
};
struct telemetry_payload {
	struct str bytes;
	int codec;
	int32_t bytes_max; /* after decompression */
};

/* Returns KERR_TELEMETRY_TOO_LARGE or KERR_INVALID_RECORD if it fails.  The samples take about 1 MB
 * of the arena at most; meanwhile the decoder takes up to 33 times bytes_max. */
enum kerr samples_decode(const struct telemetry_payload *, const struct metrics_order *,
			 struct arena *, struct telemetry_samples *out);
