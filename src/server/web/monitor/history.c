/*
 * Turns the totals of the meters into points of a graph (history.h).
 */
#include "server/web/monitor/history.h"

#include "server/core/conn/meters.h"

static struct history_totals totals_of(const struct meters_totals *meters,
				       uint64_t now_ms)
{
	struct history_totals totals = {
		.at_ms = now_ms,
		.deliveries = meters->deliveries[METERS_DELIVERED],
	};

	for (unsigned i = 0; i < METERS_COMMANDS; i++) {
		histogram_add(&totals.command_time, &meters->command_time[i]);
		for (unsigned result = 0; result < METERS_RESULTS; result++)
			totals.commands += meters->commands[i][result];
	}
	return totals;
}

void history_sample(struct history *history, const struct server *server,
		    uint64_t now_ms)
{
	struct history_point *point =
		&history->points[history->count++ % HISTORY_POINTS];
	struct meters_totals meters;
	struct history_totals totals;
	struct histogram recent;

	meters_sum(server, &meters);
	totals = totals_of(&meters, now_ms);
	recent = totals.command_time;
	histogram_subtract(&recent, &history->last.command_time);
	*point = (struct history_point){
		.at_ms = now_ms,
		.span_ms = now_ms - history->last.at_ms,
		.commands = totals.commands - history->last.commands,
		.deliveries = totals.deliveries - history->last.deliveries,
		.connections = meters_clients(&meters),
		.median_us = histogram_percentile_us(&recent, 50),
		.p99_us = histogram_percentile_us(&recent, 99),
	};
	history->last = totals;
}

static json_t *point_json(const struct history_point *point, uint64_t now_ms)
{
	return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "age_ms",
			 (json_int_t)(now_ms - point->at_ms), "span_ms",
			 (json_int_t)point->span_ms, "commands",
			 (json_int_t)point->commands, "deliveries",
			 (json_int_t)point->deliveries, "connections",
			 (json_int_t)point->connections, "median_us",
			 (json_int_t)point->median_us, "p99_us",
			 (json_int_t)point->p99_us);
}

json_t *history_json(const struct history *history, uint64_t now_ms)
{
	uint64_t count = history->count;
	json_t *points = json_array();

	for (uint64_t i = count > HISTORY_POINTS ? count - HISTORY_POINTS : 0;
	     i < count; i++)
		json_array_append_new(
			points, point_json(&history->points[i % HISTORY_POINTS],
					   now_ms));
	return points;
}
