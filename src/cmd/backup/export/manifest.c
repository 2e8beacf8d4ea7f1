/*
 * Writes the manifest of an export (manifest.h).
 */
#include "cmd/backup/export/manifest.h"

#define MANIFEST "manifest.jsonl"

bool export_manifest_open(struct export_manifest *manifest,
			  const struct export_dir *root, const char *directory)
{
	struct export_dir dir;

	buf_printf(&manifest->path, "%s/" MANIFEST, directory);
	manifest->digest = sha256_new();
	if (export_dir_enter(root, slice_str(directory), EXPORT_CREATE, &dir))
		manifest->file = export_dir_create(&dir, MANIFEST);
	export_dir_close(&dir);
	return manifest->file != NULL;
}

static void add_line(struct export_manifest *manifest, const json_t *object)
{
	struct buf line = { 0 };

	field_dump(object, &line);
	buf_add_octet(&line, '\n');
	sha256_add(manifest->digest, buf_slice(&line));
	(void)fwrite(line.data, 1, line.len, manifest->file);
	buf_fini(&line);
}

void export_manifest_add(struct export_manifest *manifest,
			 const struct export_folder *folder,
			 const struct row *row)
{
	json_t *line = FIELDS("folder", folder->name, "uid", row->uid, "date",
			      (json_int_t)row->date_s, "size", row->size,
			      "sha256", field_of_hash(&row->hash));

	json_object_set(line, "held", json_object_get(folder->record, "held"));
	add_line(manifest, line);
	json_decref(line);
}

bool export_manifest_close(struct export_manifest *manifest,
			   const json_t *summary, json_t *result)
{
	struct sha256 hash;

	add_line(manifest, summary);
	sha256_finish(&manifest->digest, &hash);
	field_set(result, "manifest", buf_cstr(&manifest->path));
	field_set(result, "manifest_sha256", field_of_hash(&hash));
	return export_close(&manifest->file, buf_cstr(&manifest->path));
}

void export_manifest_fini(struct export_manifest *manifest)
{
	struct sha256 hash;

	if (manifest->digest)
		sha256_finish(&manifest->digest, &hash);
	if (manifest->file)
		(void)fclose(manifest->file);
	buf_fini(&manifest->path);
}
