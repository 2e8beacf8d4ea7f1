/*
 * What nodes say to each other of joining and of their replicas.
 *
 * The first octet chooses what the rest is; what can be read can be written,
 * and then means the same.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/text/printable.h"
#include "cluster/plan/balance/placement_report.h"
#include "cluster/plan/cluster_time.h"
#include "cluster/plan/order.h"
#include "cluster/plan/report.h"
#include "cluster/plan/check_list.h"
#include "cluster/plan/trouble.h"
#include "cluster/plan/welcome.h"
#include "cluster/plan/links/link_report.h"
#include "cluster/plan/wiring.h"
#include "node/clones/wire.h"
#include "node/core/health/disk_score.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void token(struct slice octets)
{
	struct welcome_token token;
	struct buf text = { 0 };

	if (welcome_token_read(octets, &token) == ERR_NONE) {
		welcome_token_write(&token, &text);
		MUST(slice_eq(buf_slice(&text), octets));
	}
	buf_fini(&text);
}

static void ask(struct slice octets)
{
	struct welcome_ask ask;
	struct buf out = { 0 };

	if (welcome_ask_decode(octets, &ask) == ERR_NONE) {
		MUST(welcome_ask_encode(&ask, &out) == ERR_NONE);
		MUST(slice_eq(buf_slice(&out), octets));
	}
	buf_fini(&out);
}

static void answer(struct slice octets)
{
	struct arena arena = { 0 };
	struct welcome welcome;
	struct buf out = { 0 };

	if (welcome_decode(octets, &arena, &welcome) == ERR_NONE) {
		MUST(welcome_encode(&welcome, &out) == ERR_NONE);
		MUST(slice_eq(buf_slice(&out), octets));
	}
	arena_fini(&arena);
	buf_fini(&out);
}

static void report(struct slice octets)
{
	struct arena arena = { 0 };
	struct report report;
	struct buf out = { 0 };

	if (octets.len <= REPORT_MAX &&
	    report_decode(octets, &arena, &report) == ERR_NONE &&
	    report_encode(&report, 0, &out) == report.group_count)
		MUST(slice_eq(buf_slice(&out), octets));
	arena_fini(&arena);
	buf_fini(&out);
}

static void clocks(struct slice in)
{
	struct time_message message = { 0 };
	struct cluster_time time = { 0 };
	struct time_readings readings = { .clocks_ms = &message.clock_ms,
					  .count = 1,
					  .members = 1 };

	if (cluster_time_decode(in, &time) != ERR_NONE &&
	    time_message_decode(in, &message) != ERR_NONE)
		return;
	readings.peer_steady_ms = message.steady_ms;
	cluster_time_update(&time, &readings);
	MUST(time.expiry_ms <= time.now_ms);
}

static void troubles(struct slice in)
{
	struct trouble_list list;
	struct buf out = { 0 };

	if (trouble_list_decode(in, &list) != ERR_NONE)
		return;
	MUST(trouble_list_encode(&list, &out) == ERR_NONE);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void checks(struct slice in)
{
	struct check_list list;
	struct buf file = { 0 };
	const char *fault;

	if (!check_list_parse(in, &list))
		for (size_t i = 0; i < list.count; i++)
			MUST(printable_span(list.items[i].text) ==
			     list.items[i].text.len);
	buf_add_slice(&file, in);
	check_file_clean(&file);
	fault = check_list_parse(buf_slice(&file), &list);
	MUST(!fault || !strstr(fault, "control"));
	buf_fini(&file);
}

static void links(struct slice in)
{
	struct wiring_links list;
	struct buf out = { 0 };

	if (wiring_links_decode(in, &list) != ERR_NONE)
		return;
	wiring_links_encode(&list, &out);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void link_report(struct slice in)
{
	struct link_report report;
	struct buf out = { 0 };

	if (link_report_decode(in, &report) != ERR_NONE)
		return;
	link_report_encode(&report, &out);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void disk(struct slice in)
{
	struct disk_report first;
	struct disk_report again;
	struct buf out = { 0 };

	if (!disk_report_decode(in, &first))
		return;
	disk_report_encode(&first, &out);
	MUST(disk_report_decode(buf_slice(&out), &again));
	MUST(again.latency_ms == first.latency_ms);
	MUST(again.sick == first.sick && again.full == first.full);
	buf_fini(&out);
}

static void order(struct slice in)
{
	struct order decoded;
	struct buf out = { 0 };

	if (order_decode(in, &decoded) != ERR_NONE)
		return;
	MUST(order_encode(&decoded, &out) == ERR_NONE);
	MUST(slice_eq(buf_slice(&out), in));
	buf_fini(&out);
}

static void placement(struct slice in)
{
	struct placement_report decoded;
	struct arena arena = { 0 };
	struct buf out = { 0 };

	if (placement_report_decode(in, &arena, &decoded) == ERR_NONE) {
		placement_report_encode(&decoded, &out);
		MUST(slice_eq(buf_slice(&out), in));
	}
	buf_fini(&out);
	arena_fini(&arena);
}

/* Their decoders ignore what follows. */
static void clones(struct slice in)
{
	struct inquiry_question question;
	struct inquiry_answer reply;
	struct roll_call call;
	struct buf out = { 0 };

	if (inquiry_question_decode(in, &question)) {
		inquiry_question_encode(&question, &out);
		MUST(slice_has_prefix(in, buf_slice(&out)));
	}
	buf_clear(&out);
	if (inquiry_answer_decode(in, &reply)) {
		inquiry_answer_encode(&reply, &out);
		MUST(out.len <= in.len);
	}
	buf_clear(&out);
	if (roll_call_decode(in, &call)) {
		roll_call_encode(&call, &out);
		MUST(roll_call_decode(buf_slice(&out), &call));
	}
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of(data, size);

	if (size == 0)
		return 0;
	rest = slice_from(rest, 1);
	switch (data[0] % 4) {
	case 0:
		token(rest);
		break;
	case 1:
		ask(rest);
		break;
	case 2:
		answer(rest);
		break;
	default:
		report(rest);
		troubles(rest);
		checks(rest);
		clocks(rest);
		links(rest);
		link_report(rest);
		disk(rest);
		placement(rest);
		order(rest);
		clones(rest);
		break;
	}
	return 0;
}
