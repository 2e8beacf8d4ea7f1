/*
 * Compares the settings of the old release with this one's (changes.h).
 */
#include "upgrade/check/changes.h"

#include "base/buf.h"
#include "base/mem.h"
#include "server/core/settings/config_defaults.h"
#include "server/core/settings/config_json.h"
#include "upgrade/defaults/former.h"

static bool is_chosen(const struct settings *settings, const char *key)
{
	return config_is_chosen(settings, config_row_find(key));
}

static void imply(struct settings *old, const char *key, bool value)
{
	if (!is_chosen(old, key))
		config_set_number(old, config_row_find(key), value);
}

/* The old release took these retired settings from others. */
static void imply_retired(struct settings *old)
{
	if (!old->inherit_from_inbox)
		imply(old, "acl.private_implicit_folders", true);
	if (old->ldap.preset)
		imply(old, "ldap.unique_names", true);
	/* If it is false, no identity is checked now either. */
	if (is_chosen(old, "sources.check_identity"))
		imply(old, "ldap.check_identity", true);
	if (is_chosen(old, "sources.recheck") && old->sources.recheck_ms != 0)
		imply(old, "sources.recheck_all", true);
}

static void add_value(const struct settings *settings,
		      const struct config_row *row, struct buf *out)
{
	json_t *value = config_json(settings, row);
	char *text = json_dumps(value, JSON_ENCODE_ANY);

	buf_add_str(out, text);
	mem_free(text);
	json_decref(value);
}

static void describe(const struct settings *old, const struct settings *new,
		     const struct former_default *former, struct buf *out)
{
	const struct config_row *row = config_row_find(former->key);

	buf_add_str(out, "the upgrade changes it from ");
	add_value(old, row, out);
	buf_add_str(out, " to ");
	if (former->value == SETTINGS_NO_LIMIT)
		buf_add_str(out, "automatic");
	else
		add_value(new, row, out);
	buf_printf(out, ": %s; ", former->effect);
	if (row->scope & CONFIG_RETIRED) {
		buf_add_str(out, "the old behaviour cannot be kept");
		return;
	}
	buf_printf(out, "to keep the old behaviour, set %s = ", row->key);
	if (former->value == SETTINGS_NO_LIMIT)
		buf_printf(out, "\"%s\"", row->to);
	else
		add_value(old, row, out);
	buf_add_str(out, " on each node");
}

void changes_find(const struct harm_check *check, uint32_t created)
{
	struct settings new = *check->settings;
	struct settings old;
	struct buf text = { 0 };

	config_defaults_apply(&new, created);
	old = new;
	config_defaults_revert(&old, created, NULL);
	imply_retired(&old);
	for (size_t i = 0; i < SETTINGS_RETIRED; i++)
		new.retired[i] = true;
	for (size_t i = 0; i < former_defaults_count; i++) {
		const struct former_default *former = &former_defaults[i];

		if (!config_differs(config_row_find(former->key), &old, &new))
			continue;
		buf_clear(&text);
		describe(&old, &new, former, &text);
		check->warn(check->arg, former->key, buf_cstr(&text));
		harm_find(check, former->key);
	}
	buf_fini(&text);
}
