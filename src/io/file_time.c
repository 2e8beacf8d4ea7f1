/*
 * The modification time of a file (file_time.h).
 */
#include "io/file_time.h"

#include <sys/stat.h>

#include "base/buf.h"

uint64_t io_file_time_ms(const char *directory, const char *name)
{
	struct buf path = { 0 };
	uint64_t ms = 0;
	struct stat st;

	buf_printf(&path, "%s/%s", directory, name);
	if (stat(buf_cstr(&path), &st) == 0 && st.st_mtime > 0)
		ms = (uint64_t)st.st_mtime * 1000;
	buf_fini(&path);
	return ms;
}
