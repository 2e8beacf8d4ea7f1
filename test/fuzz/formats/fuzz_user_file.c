/*
 * Any bytes as a list of users, in each format: every step takes something, the
 * line numbers grow, and the fields can be sent as JSON.
 */
#include "base/panic.h"
#include "base/text/unicode.h"
#include "formats/user_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_field(struct slice field)
{
	MUST(field.len <= USER_FILE_FIELD_MAX && utf8_valid(field));
	MUST(slice_find(field, '\0') == field.len);
}

static void read_lines(struct user_file *file)
{
	size_t before = file->rest.len;
	unsigned number = 0;
	struct user_line line;

	while (user_file_next(file, 20000, &line)) {
		MUST(file->rest.len < before && line.number > number);
		before = file->rest.len;
		number = line.number;
		check_field(line.name);
		if (line.error)
			continue;
		MUST(line.name.len > 0);
		check_field(line.hash);
		check_field(line.password);
		check_field(line.quota);
		check_field(line.quota_messages);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (unsigned format = 0; format <= USER_FILE_CSV; format++) {
		const struct user_file_options options = {
			.format = (enum user_file_format)format,
		};
		struct user_file file;

		if (!user_file_open(&file, slice_of(data, size), &options))
			read_lines(&file);
		user_file_close(&file);
	}
	return 0;
}
