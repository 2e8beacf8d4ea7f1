/*
 * Writes metrics in the text format of Prometheus, version 0.0.4.
 *
 *   exposition_family(&text, "murder_logins_total", "counter", "Logins.");
 *   exposition_label(&text, "result", "ok");
 *   exposition_number(&text, 17);
 *
 * Labels belong to the next sample, and samples to the last family.
 */
#ifndef SERVER_MONITOR_EXPOSITION_H
#define SERVER_MONITOR_EXPOSITION_H

#include <stdint.h>

#include "base/buf.h"
#include "base/histogram.h"

#define EXPOSITION_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Zeroed: empty. */
struct exposition {
	struct buf out;
	const char *name;
	struct buf labels;
};

/* `name` is static. `help` has no backslash and no line end. */
void exposition_family(struct exposition *text, const char *name,
		       const char *type, const char *help);

/* `value` is any UTF-8 text. */
void exposition_label(struct exposition *text, const char *key,
		      const char *value);
void exposition_label_number(struct exposition *text, const char *key,
			     uint64_t value);

/* Each writes a sample. Microseconds are written as seconds. */
void exposition_number(struct exposition *text, uint64_t value);
void exposition_real(struct exposition *text, double value);
void exposition_seconds(struct exposition *text, uint64_t us);
void exposition_histogram(struct exposition *text,
			  const struct histogram *histogram);

/* A family with one sample that has no labels. */
void exposition_gauge(struct exposition *text, const char *name,
		      const char *help, uint64_t value);

/* Frees the text. */
void exposition_fini(struct exposition *text);

#endif
