/*
 * Any records in the DNS. The input has lines "TYPE DATA", which every name
 * gets, so each reference is a loop. A verdict must come, and must not be "ok"
 * or "missing" if a question had no answer.
 */
#include <stdint.h>

#include "base/panic.h"
#include "server/web/autoconfig/dns_judge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct zone {
	struct slice lines;
	bool has_failed;
};

static bool ask(void *arg, struct slice name unused_arg, const char *type,
		struct buf *out)
{
	struct zone *zone = arg;

	for (struct slice rest = zone->lines; rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		if (!slice_eq(slice_cut(&line, ' '), slice_str(type)))
			continue;
		zone->has_failed |= line.len == 0;
		buf_add_slice(out, line);
		buf_add_octet(out, 0);
	}
	return !zone->has_failed;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (unsigned kind = DNS_MX; kind <= DNS_DKIM; kind++) {
		struct zone zone = { slice_of(data, size), false };
		struct dns_verdict verdict = dns_judge(&(struct dns_question){
			kind, SLICE_LIT("a"), SLICE_LIT("b"), SLICE_LIT("b c"),
			ask, &zone });

		MUST(!verdict.problem == (strcmp(verdict.state, "ok") == 0));
		MUST(!zone.has_failed || strcmp(verdict.state, "unknown") == 0);
	}
	return 0;
}
