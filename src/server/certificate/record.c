/*
 * The record of the cluster's certificate (record.h), as JSON in a setting.
 */
#include "server/certificate/record.h"

#include <stdio.h>

#include "base/panic.h"
#include "base/text/base64.h"
#include "cluster/directory/directory_command.h"

#define COPY(to, from) (void)snprintf(to, sizeof(to), "%s", from)

static void copy_names(struct slice names, char *to, size_t size)
{
	const char *more = "";

	if (names.len >= size) {
		more = "...";
		names.len = size - strlen(more) - 1;
		while (names.len > 0 && names.data[names.len - 1] != ' ')
			names.len--;
	}
	(void)snprintf(to, size, "%.*s%s", SLICE_FMT(names), more);
}

void certificate_record_of(const struct io_tls_bundle *bundle,
			   struct certificate_record *record_r)
{
	struct buf text = { 0 };

	*record_r = (struct certificate_record){
		.exists = true,
		.digest = bundle->digest,
		.starts_ms = bundle->starts_ms,
		.expires_ms = bundle->expires_ms,
	};
	hex_encode(sha256_slice(&bundle->fingerprint), &text);
	COPY(record_r->fingerprint, buf_cstr(&text));
	buf_set(&text, buf_slice(&bundle->issuer));
	COPY(record_r->issuer, buf_cstr(&text));
	buf_fini(&text);
	if (bundle->names.len > 0)
		copy_names(buf_slice(&bundle->names), record_r->names,
			   sizeof(record_r->names));
}

static bool decode(json_t *object, struct certificate_record *record)
{
	const char *hex, *fingerprint, *names, *issuer, *order = "";
	json_int_t starts_ms, expires_ms;
	struct buf digest = { 0 };

	if (json_unpack(object, "{ss ss sI sI ss ss s?s}", "digest", &hex,
			"fingerprint", &fingerprint, "starts_ms", &starts_ms,
			"expires_ms", &expires_ms, "names", &names, "issuer",
			&issuer, "order", &order) != 0)
		return false;
	record->exists = hex_decode(slice_str(hex), &digest) == ERR_NONE &&
			 digest.len == SHA256_SIZE;
	if (record->exists)
		memcpy(record->digest.octets, digest.data, SHA256_SIZE);
	buf_fini(&digest);
	record->starts_ms = (uint64_t)starts_ms;
	record->expires_ms = (uint64_t)expires_ms;
	COPY(record->fingerprint, fingerprint);
	COPY(record->names, names);
	COPY(record->issuer, issuer);
	COPY(record->order, order);
	return record->exists;
}

enum err certificate_record_read(struct store_txn *txn,
				 struct certificate_record *record_r)
{
	struct slice value;
	json_t *object;
	bool ok;

	*record_r = (struct certificate_record){ 0 };
	if (!directory_setting_find(txn, SLICE_LIT(CERTIFICATE_SETTING),
				    &value))
		return ERR_NONE;
	object = json_loadb((const char *)value.data, value.len, 0, NULL);
	ok = decode(object, record_r);
	json_decref(object);
	return ok ? ERR_NONE : ERR_CORRUPT;
}

struct flow_next certificate_setting_propose(struct flow *flow,
					     const char *name, json_t *object,
					     unsigned next)
{
	struct directory_setting_put put = { .name = slice_str(name) };
	struct buf value = { 0 };
	enum err err;

	MUST(json_dump_callback(object, buf_add_piece, &value, JSON_COMPACT) ==
	     0);
	put.value = buf_slice(&value);
	err = directory_setting_put_encode(&put, flow_command(flow));
	json_decref(object);
	buf_fini(&value);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, next);
}

struct flow_next
certificate_record_propose(struct flow *flow,
			   const struct certificate_record *record,
			   unsigned next)
{
	struct buf digest = { 0 };
	json_t *object;

	hex_encode(sha256_slice(&record->digest), &digest);
	object = json_pack(
		"{ss ss sI sI ss ss ss}", "digest", buf_cstr(&digest),
		"fingerprint", record->fingerprint, "starts_ms",
		(json_int_t)record->starts_ms, "expires_ms",
		(json_int_t)record->expires_ms, "names", record->names,
		"issuer", record->issuer, "order", record->order);
	buf_fini(&digest);
	return certificate_setting_propose(flow, CERTIFICATE_SETTING, object,
					   next);
}
