/*
 * Listing, reading and writing the small files of a bucket (ledger_files.h).
 */
#include "backup/bucket/ledger_files.h"

#include <inttypes.h>

#include "base/arena.h"
#include "base/mem.h"
#include "backup/moment.h"
#include "io/clock.h"
#include "server/admin/backup/fields.h"

bool ledger_has_all(const json_t *set, json_t *keys)
{
	FIELD_EACH_KEY (keys, it)
		if (!json_object_get(set, json_object_iter_key(it)))
			return false;
	return true;
}

void ledger_add_all(json_t *set, const json_t *names)
{
	const json_t *name;

	FIELD_EACH (names, name)
		json_object_set_new(set, json_string_value(name), json_true());
}

/* ---- files ---- */

json_t *ledger_list(struct ledger *ledger, struct storage_query query)
{
	json_t *files;
	json_t *names;

	query.suffix = LEDGER_SUFFIX;
	files = storage_list(ledger->storage, &query);
	names = files ? json_object() : NULL;
	FIELD_EACH_KEY (files, it) {
		const char *file = json_object_iter_key(it);
		char *name =
			mem_dup(file, strlen(file) - strlen(LEDGER_SUFFIX));

		json_object_set(names, name, json_object_iter_value(it));
		mem_free(name);
	}
	json_decref(files);
	return names;
}

json_t *ledger_list_folder(struct ledger *ledger, const char *folder)
{
	return ledger_list(ledger, (struct storage_query){ .folder = folder });
}

/* A snapshot's file is the same as in a directory. */
static const char *label_of(const char *key)
{
	return slice_has_prefix(slice_str(key), SLICE_LIT(LEDGER_SNAPSHOTS))
		       ? key + strlen(LEDGER_SNAPSHOTS)
		       : key;
}

static json_t *text_of(const struct ledger *ledger, struct storage_read *read)
{
	if (read->err ||
	    !cipher_decrypt(ledger->cipher, label_of(read->name), &read->bytes))
		return json_null();
	return json_stringn_nocheck(buf_cstr(&read->bytes), read->bytes.len);
}

bool ledger_load(struct ledger *ledger, const char *folder, json_t *names,
		 json_t *texts)
{
	void *it = json_object_iter(names);
	bool all = true;

	while (it && !ledger->storage->failed) {
		struct storage_read reads[STORAGE_PARALLEL] = { 0 };
		const char *wanted[STORAGE_PARALLEL];
		struct arena keys = { 0 };
		size_t count = 0;

		for (; it && count < STORAGE_PARALLEL;
		     it = json_object_iter_next(names, it)) {
			wanted[count] = json_object_iter_key(it);
			if (storage_size(json_object_iter_value(it)) >
			    STORAGE_FILE_MAX)
				field_set(texts, wanted[count], json_null());
			if (json_object_get(texts, wanted[count]))
				continue;
			reads[count].name =
				arena_printf(&keys, "%s%s" LEDGER_SUFFIX,
					     folder, wanted[count]);
			count++;
		}
		storage_read(ledger->storage, reads, count);
		for (size_t i = 0; i < count; i++) {
			all &= reads[i].err != ERR_NOTFOUND;
			if (!reads[i].err || reads[i].err == ERR_CORRUPT)
				json_object_set_new(texts, wanted[i],
						    text_of(ledger, &reads[i]));
			buf_fini(&reads[i].bytes);
		}
		arena_fini(&keys);
	}
	return all;
}

bool ledger_store(struct ledger *ledger, const char *folder, const char *name,
		  const json_t *value, json_t *texts)
{
	struct buf text = { 0 };
	struct buf key = { 0 };
	json_t *plain;
	bool good;

	buf_printf(&key, "%s%s" LEDGER_SUFFIX, folder, name);
	field_dump(value, &text);
	buf_add_octet(&text, '\n');
	plain = json_stringn_nocheck(buf_cstr(&text), text.len);
	cipher_encrypt(ledger->cipher, label_of(buf_cstr(&key)), &text);
	if (text.len > STORAGE_FILE_MAX)
		good = storage_fail(ledger->storage,
				    "a snapshot's file or a notice would be "
				    "too large to be read again");
	else
		good = storage_write(ledger->storage, buf_cstr(&key),
				     buf_slice(&text));
	if (good && texts)
		json_object_set(texts, name, plain);
	json_decref(plain);
	buf_fini(&text);
	buf_fini(&key);
	return good;
}

bool ledger_remove_all(struct ledger *ledger, const char *folder, json_t *names)
{
	json_t *files = json_object();
	struct buf file = { 0 };
	bool good;

	FIELD_EACH_KEY (names, it) {
		buf_clear(&file);
		buf_printf(&file, "%s" LEDGER_SUFFIX, json_object_iter_key(it));
		field_set(files, buf_cstr(&file), json_true());
	}
	good = storage_remove(ledger->storage, folder, files);
	json_decref(files);
	buf_fini(&file);
	return good;
}

void ledger_add_random(struct buf *name)
{
	buf_printf(name, ".%016" PRIx64, random_u64(random_secure()));
}

json_t *ledger_parse(const json_t *texts, const char *name)
{
	const json_t *text = json_object_get(texts, name);

	return json_is_string(text) ? field_parse(field_slice(text)) : NULL;
}

void ledger_forget_others(json_t *texts, const json_t *names)
{
	void *it = json_object_iter(texts);

	while (it) {
		const char *name = json_object_iter_key(it);

		it = json_object_iter_next(texts, it);
		if (!json_object_get(names, name))
			json_object_del(texts, name);
	}
}

bool ledger_read_folder(struct ledger *ledger, const char *folder,
			json_t *texts)
{
	json_t *names = ledger_list_folder(ledger, folder);
	bool all;

	if (!names)
		return false;
	ledger_forget_others(texts, names);
	all = ledger_load(ledger, folder, names, texts);
	json_decref(names);
	return all;
}

void ledger_add_new_name(struct buf *name)
{
	moment_name(clock_wall_ms(io_clock()), name);
	ledger_add_random(name);
}

size_t ledger_count_damaged(json_t *texts)
{
	size_t count = 0;

	FIELD_EACH_KEY (texts, it)
		count += json_is_null(json_object_iter_value(it));
	return count;
}

/* ---- reading again ---- */

static json_t *texts_of(const struct ledger *ledger, struct slice file)
{
	if (slice_has_prefix(file, SLICE_LIT(LEDGER_SNAPSHOTS)))
		return ledger->texts;
	return slice_has_prefix(file, SLICE_LIT(LEDGER_KEPT)) ? ledger->censuses
							      : ledger->notices;
}

bool ledger_finds_damage(struct ledger *ledger, const char *file)
{
	struct storage_read read = { .name = file };
	struct slice name = slice_str(strchr(file, '/') + 1);
	const json_t *known;
	json_t *text;
	char *key;
	bool differs;

	if (!slice_has_suffix(name, SLICE_LIT(LEDGER_SUFFIX)))
		return false;
	key = mem_dup(name.data, name.len - strlen(LEDGER_SUFFIX));
	known = json_object_get(texts_of(ledger, slice_str(file)), key);
	mem_free(key);
	if (!known)
		return false;
	storage_read(ledger->storage, &read, 1);
	text = text_of(ledger, &read);
	differs = read.err != ERR_IO && !json_equal(text, known);
	json_decref(text);
	buf_fini(&read.bytes);
	return differs;
}

bool ledger_knows_format(struct storage *storage, const struct cipher *cipher)
{
	struct ledger *ledger = ledger_new(storage, cipher, NULL, false);
	json_t *names = ledger_list_folder(ledger, LEDGER_SNAPSHOTS);
	bool knows = false;

	while (json_object_size(names) > STORAGE_PARALLEL)
		json_object_del(names,
				json_object_iter_key(json_object_iter(names)));
	(void)ledger_load(ledger, LEDGER_SNAPSHOTS, names, ledger->texts);
	FIELD_EACH_KEY (ledger->texts, it) {
		json_t *file =
			ledger_parse(ledger->texts, json_object_iter_key(it));
		const bool is_later = json_object_get(file, "format") != NULL;

		knows = !is_later && (knows || json_object_get(file, "ledger"));
		json_decref(file);
		if (is_later)
			break;
	}
	json_decref(names);
	ledger_free(&ledger);
	return knows;
}
