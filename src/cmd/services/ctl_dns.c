/*
 * The result of `dns` as lines of a zone file.
 */
#include <stdio.h>

#include "cmd/ctl.h"

void ctl_print_dns(const json_t *result)
{
	const json_t *record;

	FIELD_EACH (json_object_get(result, "records"), record)
		printf("%-36s IN %-5s %s\n", ctl_text(record, "name"),
		       ctl_text(record, "type"), ctl_text(record, "data"));
}
