/*
 * Configuration files of Dovecot and Cyrus, separated by form feeds: whatever
 * they hold, the result and the list of skipped settings are printable.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/text/printable.h"
#include "setup/convert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_printable(struct slice text)
{
	MUST(printable_span(text) == text.len);
}

static void on_skipped(void *arg unused_arg, const struct conf_entry *entry,
		       const char *name, const char *reason,
		       enum convert_effect effect unused_arg)
{
	MUST(entry->line > 0 && reason[0]);
	check_printable(slice_str(name));
	check_printable(slice_str(reason));
}

static void check_result(struct conf *conf)
{
	struct draft draft = { 0 };
	struct buf text = { 0 };

	convert(conf, &draft, on_skipped, NULL);
	for (struct draft_setting *it = draft.settings; it; it = it->next)
		check_printable(buf_slice(&it->value));
	for (struct draft_step *it = draft.steps; it; it = it->next)
		check_printable(slice_str(it->text));
	draft_write(&draft, &text);
	buf_fini(&text);
	draft_fini(&draft);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of(data, size);
	struct conf conf = { 0 };
	struct buf why = { 0 };
	enum err err = ERR_SYNTAX;

	while (rest.len > 0 && why.len == 0)
		err = conf_parse(&conf, "file", slice_cut(&rest, '\f'), &why);
	if (!err)
		check_result(&conf);
	buf_fini(&why);
	conf_fini(&conf);
	return 0;
}
