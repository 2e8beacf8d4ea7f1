/*
 * What both kinds of storage share (storage.h).
 */
#include "backup/storage/storage.h"

#include <stdlib.h>

#include "backup/tell.h"

void storage_close(struct storage **storagep)
{
	if (*storagep)
		(*storagep)->ops->close(*storagep);
	*storagep = NULL;
}

bool storage_fail(struct storage *storage, const char *why)
{
	if (!storage->failed)
		(void)tell("cannot use %s: %s", storage->address, why);
	storage->failed = true;
	if (storage->handles_failure)
		return false;
	(void)tell("the command has not finished; remove the cause and run it "
		   "again");
	exit(CTL_NOT_DONE);
}

void storage_read(struct storage *storage, struct storage_read *reads,
		  size_t count)
{
	if (!storage->failed && count > 0)
		storage->ops->read(storage, reads, count);
	for (size_t i = 0; storage->failed && i < count; i++)
		reads[i].err = ERR_IO;
}

enum err storage_load(struct storage *storage, const char *name,
		      struct buf *out)
{
	struct storage_read read = { .name = name };

	storage_read(storage, &read, 1);
	buf_fini(out);
	*out = read.bytes;
	return read.err;
}

bool storage_write(struct storage *storage, const char *name,
		   struct slice bytes)
{
	return !storage->failed && storage->ops->write(storage, name, bytes);
}

bool storage_remove(struct storage *storage, const char *folder, json_t *names)
{
	return !storage->failed && storage->ops->remove(storage, folder, names);
}

bool storage_remove_one(struct storage *storage, const char *folder,
			const char *name)
{
	json_t *names = json_object();
	bool good;

	json_object_set_new_nocheck(names, name, json_true());
	good = storage_remove(storage, folder, names);
	json_decref(names);
	return good;
}

json_t *storage_list(struct storage *storage, const struct storage_query *query)
{
	return storage->failed ? NULL : storage->ops->list(storage, query);
}

bool storage_is_empty(struct storage *storage)
{
	return !storage->failed && storage->ops->is_empty(storage);
}

json_t *storage_entry(uint64_t size, uint64_t stored_ms, bool is_archived)
{
	return json_pack("[I, I, b]", (json_int_t)size, (json_int_t)stored_ms,
			 is_archived);
}

bool storage_is_archived(const json_t *entry)
{
	return json_is_true(json_array_get(entry, 2));
}

uint64_t storage_size(const json_t *entry)
{
	return (uint64_t)json_integer_value(json_array_get(entry, 0));
}

uint64_t storage_stored_ms(const json_t *entry)
{
	return (uint64_t)json_integer_value(json_array_get(entry, 1));
}

bool storage_matches(const struct storage_query *query, const char *name)
{
	struct slice text = slice_str(name);

	return *name && !strchr(name, '/') &&
	       (!query->prefix ||
		slice_has_prefix(text, slice_str(query->prefix))) &&
	       (!query->suffix ||
		slice_has_suffix(text, slice_str(query->suffix))) &&
	       (!query->from || strcmp(name, query->from) > 0);
}
