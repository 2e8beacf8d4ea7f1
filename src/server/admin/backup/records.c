/*
 * The table of record kinds, and the records of the cluster as a whole.
 */
#include "server/admin/backup/records.h"

#include "base/mem.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/members/vacant_group.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/members/wipe_setting.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/secrets/dkim.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "cluster/plan/balance/placement_settings.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/upgrade.h"
#include "node/core/trust/certificate_settings.h"
#include "node/core/trust/copy_settings.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/core/settings/config_report.h"
#include "upgrade/defaults/created.h"

json_t *record_add(json_t *records, const char *kind, struct slice name)
{
	json_t *record = json_pack("{s:s, s:o}", "kind", kind, "name",
				   field_of_text(name));

	json_array_append_new(records, record);
	return record;
}

void record_report(struct record_step *step, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	field_set(step->losses, buf_cstr(&text), json_true());
	buf_fini(&text);
}

void record_note_loss(struct record_step *step, struct slice subject,
		      enum undo_loss loss, struct slice name)
{
	struct buf text = { 0 };

	buf_printf(&text, "%.*s: ", SLICE_FMT(subject));
	undo_loss_describe(loss, name, &text);
	json_object_set_new(step->losses, buf_cstr(&text), json_true());
	buf_fini(&text);
}

void record_note_withheld(struct record_step *step, struct slice subject,
			  const char *what)
{
	record_report(step,
		      "%.*s: %s, which may have been withdrawn; see "
		      "--with-credentials",
		      SLICE_FMT(subject), what);
}

bool record_restores_credential(struct record_step *step, struct slice subject,
				const char *what)
{
	/* A merge may add what the full restore of this cluster has left out.
	 */
	if (step->with_credentials &&
	    (step->overwrite || step->source.is_origin))
		return true;
	if (step->with_credentials || step->overwrite)
		record_report(step, "%.*s: %s, which may have been revoked%s",
			      SLICE_FMT(subject), what,
			      step->with_credentials
				      ? ""
				      : "; see --with-credentials");
	return false;
}

/* ---- settings ---- */

static void add_settings(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct slice value;
	struct slice name;

	directory_setting_walk(&walk, txn);
	while (directory_setting_next(&walk, &name, &value))
		if (!slice_has_prefix(name, SLICE_LIT("backup.")) &&
		    !slice_has_prefix(name, SLICE_LIT("bootstrap.")) &&
		    !slice_has_prefix(name, SLICE_LIT(COPY_SETTING_PREFIX)) &&
		    !slice_has_prefix(name, SLICE_LIT(CERTIFICATE_PREFIX)) &&
		    !slice_eq(name, SLICE_LIT(SECRETS_KEY_SETTING)) &&
		    !slice_has_prefix(name, SLICE_LIT(DKIM_SETTING_PREFIX)) &&
		    !slice_eq(name, SLICE_LIT(WIPE_SETTING)) &&
		    !slice_has_prefix(name, SLICE_LIT(API_TOKEN_SETTING)) &&
		    !slice_has_prefix(name, SLICE_LIT(MOVE_SETTING_WORK)) &&
		    !slice_has_prefix(name, SLICE_LIT(PLACEMENT_PREFIX)) &&
		    !slice_has_prefix(name,
				      SLICE_LIT(WAY_BACK_SETTING_PREFIX)) &&
		    !slice_has_prefix(name, SLICE_LIT(CONFIG_REPORT_PREFIX)) &&
		    !slice_has_prefix(name,
				      SLICE_LIT(DISSOLVED_GROUP_SETTING)) &&
		    !slice_has_prefix(name, SLICE_LIT(CLOSED_GROUP_SETTING)))
			field_set_text(record_add(records, "setting", name),
				       "value", value);
	directory_walk_end(&walk);
}

/* The new cluster has nodes and groups of its own. */
static bool describes_layout(struct slice name)
{
	static const char *const names[] = {
		PLAN_SETTING_GROUPS, PLAN_SETTING_WANTED, PLAN_SETTING_ZONES,
		PLAN_SETTING_WEIGHT, ROLES_SETTING,       UPGRADE_HOLD_SETTING,
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_eq(name, slice_str(names[i])))
			return true;
	return slice_has_prefix(name, SLICE_LIT(LOST_NODE_PREFIX)) ||
	       slice_has_prefix(name, SLICE_LIT(ROLES_UPGRADE_PREFIX));
}

static enum err plan_setting(struct record_step *step)
{
	struct directory_setting_put put = { record_text(step, "name"),
					     record_text(step, "value") };
	struct slice domain = domain_quota_of_setting(put.name, put.value);
	struct slice now = SLICE_NONE;

	/* The quota has moved to the domain's new name. */
	if (!step->overwrite && domain_successor(step->txn, domain).len > 0)
		return ERR_END;
	/* A merge leaves the cluster's defaults as they are. */
	if (!step->overwrite &&
	    (slice_eq(put.name, SLICE_LIT(CREATED_LEVEL_SETTING)) ||
	     slice_eq(put.name, SLICE_LIT(DOMAIN_RENAME_SETTING))))
		return ERR_END;
	if ((directory_setting_find(step->txn, put.name, &now) &&
	     !step->overwrite) ||
	    slice_eq(now, put.value) || describes_layout(put.name))
		return ERR_END;
	return RECORD_PROPOSE(step, SETTING_PUT, setting_put, &put);
}

/* ---- backends ---- */

static void add_backends(struct store_txn *txn, json_t *records)
{
	struct directory_backend backend;
	struct directory_walk walk;

	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend)) {
		json_t *record = record_add(records, "backend", backend.name);

		field_set_text(record, "imap", backend.imap);
		field_set_text(record, "lmtp", backend.lmtp);
		field_set_text(record, "pop3", backend.pop3);
		field_set_text(record, "sieve", backend.sieve);
		field_set_number(record, "tls", backend.tls);
		field_set_number(record, "lmtp_tls", backend.lmtp_tls);
		field_set_text(record, "ca", backend.ca);
		field_set_text(record, "proxy_user", backend.user);
		json_object_set_new(record, "default",
				    json_boolean(backend.is_default));
	}
	directory_walk_end(&walk);
}

static enum directory_backend_tls tls_of(const json_t *record, const char *key)
{
	uint64_t number = field_number(record, key);

	if (number == DIRECTORY_BACKEND_TLS_NONE)
		return DIRECTORY_BACKEND_TLS_NONE;
	return number == DIRECTORY_BACKEND_TLS_IMPLICIT
		       ? DIRECTORY_BACKEND_TLS_IMPLICIT
		       : DIRECTORY_BACKEND_TLS_STARTTLS;
}

static void note_lost_password(struct record_step *step,
			       const struct directory_backend *backend)
{
	record_report(step,
		      "backend %.*s: the proxy password, which the "
		      "backup has left out; run `murderctl backend set "
		      "%.*s --user %.*s`",
		      SLICE_FMT(backend->name), SLICE_FMT(backend->name),
		      SLICE_FMT(backend->user));
}

/* A backend that exists stays as it is, but for a password that it has lost. */
static enum err plan_backend(struct record_step *step)
{
	struct slice password = record_text(step, "password");
	enum err err = ERR_NONE;
	struct directory_backend other;
	struct directory_backend_put put = { {
		.name = record_text(step, "name"),
		.imap = record_text(step, "imap"),
		.lmtp = record_text(step, "lmtp"),
		.pop3 = record_text(step, "pop3"),
		.sieve = record_text(step, "sieve"),
		.tls = tls_of(step->record, "tls"),
		.lmtp_tls = tls_of(step->record, "lmtp_tls"),
		.ca = record_text(step, "ca"),
		.user = record_text(step,
				    password.len > 0 ? "user" : "proxy_user"),
		.is_default = field_flag(step->record, "default") &&
			      !directory_backend_default(step->txn, &other),
	} };

	if (directory_backend_find(step->txn, put.backend.name, &other)) {
		if (!secret_is_lost(step->txn, other.password) ||
		    !slice_eq(other.user, put.backend.user))
			return ERR_END;
		put.backend = other;
	}
	if (put.backend.user.len > 0 && password.len == 0) {
		note_lost_password(step, &put.backend);
		if (put.backend.epoch != 0)
			return ERR_END;
	}
	if (put.backend.user.len > 0)
		err = record_seal(step, password, &put.backend.password);
	return err ? err : RECORD_PROPOSE(step, BACKEND_PUT, backend_put, &put);
}

void records_of_cluster(struct store_txn *txn, json_t *records)
{
	add_settings(txn, records);
	add_backends(txn, records);
	records_of_shared_old_copies(txn, records);
	records_of_domains(txn, records);
	records_of_dkim(txn, records);
	records_of_alias_links(txn, records);
	records_of_api_tokens(txn, records);
	records_of_erasures(txn, records);
	records_of_server_annotations(txn, NULL, records);
}

/* ---- the table ---- */

static const struct {
	const char *kind;
	record_plan *plan;
} kinds[] = {
	{ "setting", plan_setting },
	{ "backend", plan_backend },
	{ "domain", record_plan_domain },
	{ "dkim", record_plan_dkim },
	{ "api_token", record_plan_api_token },
	{ "erasure", record_plan_erasure },
	{ "user", record_plan_user },
	{ "legal_hold", record_plan_hold },
	{ "held", record_plan_held },
	{ "profile", record_plan_profile },
	{ "app_password", record_plan_app_password },
	{ "two_factor", record_plan_two_factor },
	{ "alias_link", record_plan_alias_link },
	{ "alias_members", record_plan_alias_members },
	{ "posters", record_plan_posters },
	{ "send_rights", record_plan_send_rights },
	{ "memberships", record_plan_memberships },
	{ "rights", record_plan_rights },
	{ "login", record_plan_login },
	{ "grant", record_plan_grant },
	{ "subscription", record_plan_subscription },
	{ "script", record_plan_script },
	{ "attached_script", record_plan_attached_script },
	{ "uidls", record_plan_uidls },
	{ "old_copy", record_plan_old_copy },
	{ "mailbox", record_plan_mailbox },
	{ "collections", record_plan_collections },
	{ "quarantine", record_plan_quarantine },
	{ "foreign", record_plan_foreign },
	{ "annotation", record_plan_annotation },
};

record_plan *record_plan_of(const char *kind)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (strcmp(kinds[i].kind, kind) == 0)
			return kinds[i].plan;
	return NULL;
}

json_t *record_kinds(void)
{
	json_t *names = json_array();

	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		json_array_append_new(names, json_string(kinds[i].kind));
	return names;
}
