/*
 * The text format of Prometheus (exposition.h). Murder's own numbers are
 * written without floating point, so they are exact.
 */
#include "server/web/monitor/exposition.h"

#include <inttypes.h>

#define SECOND_US 1000000

void exposition_family(struct exposition *text, const char *name,
		       const char *type, const char *help)
{
	text->name = name;
	buf_printf(&text->out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name,
		   type);
}

static void label_begin(struct buf *labels, const char *key)
{
	buf_printf(labels, "%s%s=\"", labels->len ? "," : "", key);
}

void exposition_label(struct exposition *text, const char *key,
		      const char *value)
{
	label_begin(&text->labels, key);
	for (const char *at = value; *at; at++) {
		if (*at == '\\' || *at == '"' || *at == '\n')
			buf_add_octet(&text->labels, '\\');
		buf_add_octet(&text->labels, *at == '\n' ? 'n' : (uint8_t)*at);
	}
	buf_add_octet(&text->labels, '"');
}

void exposition_label_number(struct exposition *text, const char *key,
			     uint64_t value)
{
	label_begin(&text->labels, key);
	buf_printf(&text->labels, "%" PRIu64 "\"", value);
}

static void add_seconds(struct buf *out, uint64_t us)
{
	uint64_t fraction = us % SECOND_US;
	int digits = 6;

	buf_add_u64(out, us / SECOND_US);
	if (fraction == 0)
		return;
	for (; fraction % 10 == 0; fraction /= 10)
		digits--;
	buf_printf(out, ".%0*" PRIu64, digits, fraction);
}

static void sample_begin(struct exposition *text, const char *suffix)
{
	buf_printf(&text->out, "%s%s", text->name, suffix);
	if (text->labels.len > 0)
		buf_printf(&text->out, "{%s}", buf_cstr(&text->labels));
	buf_add_octet(&text->out, ' ');
}

static void sample_end(struct exposition *text)
{
	buf_add_octet(&text->out, '\n');
	buf_clear(&text->labels);
}

void exposition_number(struct exposition *text, uint64_t value)
{
	sample_begin(text, "");
	buf_add_u64(&text->out, value);
	sample_end(text);
}

void exposition_real(struct exposition *text, double value)
{
	sample_begin(text, "");
	buf_printf(&text->out, "%.15g", value);
	sample_end(text);
}

void exposition_seconds(struct exposition *text, uint64_t us)
{
	sample_begin(text, "");
	add_seconds(&text->out, us);
	sample_end(text);
}

void exposition_histogram(struct exposition *text,
			  const struct histogram *histogram)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
		count += histogram->buckets[i];
		buf_printf(&text->out, "%s_bucket{%s%sle=\"", text->name,
			   buf_cstr(&text->labels),
			   text->labels.len ? "," : "");
		if (i < HISTOGRAM_BOUNDS)
			add_seconds(&text->out, histogram_bound_us(i));
		else
			buf_add_str(&text->out, "+Inf");
		buf_printf(&text->out, "\"} %" PRIu64 "\n", count);
	}
	sample_begin(text, "_sum");
	add_seconds(&text->out, histogram->sum_us);
	buf_add_octet(&text->out, '\n');
	sample_begin(text, "_count");
	buf_add_u64(&text->out, count);
	sample_end(text);
}

void exposition_gauge(struct exposition *text, const char *name,
		      const char *help, uint64_t value)
{
	exposition_family(text, name, "gauge", help);
	exposition_number(text, value);
}

void exposition_fini(struct exposition *text)
{
	buf_fini(&text->out);
	buf_fini(&text->labels);
}
