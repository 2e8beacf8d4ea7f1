<?php

/**
 * Preferences, identities, responses and saved searches, as JSON in the user's
 * private METADATA of the server. A change goes there first, and each request
 * brings Roundcube's tables up to date.
 *
 * The entries are `preferences`, `standard` (the key of the default identity)
 * and one `KIND-KEY` for each row. A user can write anything into them.
 */
class murder_settings
{
    private const ROOT = '/private/vendor/murder/webmail';
    /** A row's id is the login's user_id, followed by the bits of its key. */
    private const KEY_BITS = 24;
    private const KEY_MAX = (1 << self::KEY_BITS) - 1;
    private const KINDS = [
        'identity' => ['identities', 'identity_id', [
            'name' => '', 'organization' => '', 'email' => '', 'reply-to' => '',
            'bcc' => '', 'signature' => '', 'html_signature' => 0, 'standard' => 0,
        ]],
        'response' => ['responses', 'response_id', ['name' => '', 'data' => '', 'is_html' => 0]],
        'search' => ['searches', 'search_id', ['name' => '', 'data' => '', 'type' => 0]],
    ];

    /** Null until they are read. */
    private ?array $entries = null;
    /** The first identity, which follows the user's name until it is stored. */
    private array $implied = [];

    public function __construct(private rcmail $rc)
    {
        $hooks = [
            'user_create' => fn () => $this->create_user(),
            'preferences_update' => fn ($args) => ['abort' => !$this->save_preferences($args['prefs'])],
            'identity_create' => fn ($args) => empty($args['login'])
                ? $this->save('identity', null, $args['record']) : ['abort' => true],
            'identity_update' => fn ($args) => $this->save('identity', $args['id'], $args['record']),
            'identity_delete' => fn ($args) => count($this->rc->user->list_emails()) > 1
                ? $this->save('identity', $args['id'], null)
                : ['abort' => true, 'result' => false, 'message' => 'nodeletelastidentity'],
            'response_create' => fn ($args) => $this->save('response', null, $args['record']),
            'response_update' => fn ($args) => $this->save('response', $args['id'], $args['record']),
            'response_delete' => fn ($args) => $this->save('response', $args['id'], null),
            'saved_search_create' => fn ($args) => $this->save('search', null, $args['data']),
            'saved_search_delete' => fn ($args) => $this->save('search', $args['id'], null),
        ];
        foreach ($hooks as $name => $hook) {
            $rc->plugins->register_hook($name, $hook);
        }
    }

    /** False if Murder cannot be asked; the tables then stay as they are. */
    public function refresh(): bool
    {
        if (!$this->read()) {
            return false;
        }
        $digest = hash('sha256', serialize($this->entries));
        if ($digest !== ($this->rc->user->get_prefs()['murder_digest'] ?? null)) {
            $this->fill_tables($digest);
        }
        return true;
    }

    private function read(): bool
    {
        if ($this->entries !== null) {
            return true;
        }
        $found = $this->rc->get_storage()->get_metadata('', self::ROOT, ['DEPTH' => 1], true);
        if ($found === null) {
            return false;
        }
        $this->entries = [];
        foreach ($found[''] ?? [] as $name => $value) {
            $this->entries[basename($name)] = json_decode($value, true);
        }
        if (!$this->rows('identity')) {
            $this->implied = ['identity-0' => ['email' => $this->rc->get_user_email()]];
            $this->entries = $this->implied + $this->entries;
        }
        return true;
    }

    /** All or nothing. Null deletes an entry. */
    private function write(array $changes): bool
    {
        $values = [];
        foreach ($changes as $name => $value) {
            $values[self::ROOT . "/$name"] = $value === null ? null
                : json_encode($value, JSON_UNESCAPED_UNICODE | JSON_UNESCAPED_SLASHES | JSON_INVALID_UTF8_SUBSTITUTE);
        }
        if (!$this->rc->get_storage()->set_metadata('', $values)) {
            return false;
        }
        $this->entries = $changes + $this->entries;
        return true;
    }

    private function create_user(): array
    {
        if (!$this->read()) {
            $this->rc->login_error = rcmail::ERROR_STORAGE;
            return ['abort' => true];
        }
        $preferences = $this->preferences();
        return ['preferences' => $preferences, 'language' => $preferences['language'] ?? $_SESSION['language']];
    }

    private function shared(array $preferences): array
    {
        return array_intersect_key($preferences, array_flip($this->rc->config->get('murder_preferences')));
    }

    private function preferences(): array
    {
        $preferences = $this->shared((array) ($this->entries['preferences'] ?? []));
        if (!is_string($preferences['language'] ?? null) || !isset($this->rc->list_languages()[$preferences['language']])) {
            unset($preferences['language']);
        }
        return $preferences;
    }

    private function save_preferences(array $changes): bool
    {
        if (!($changes = $this->shared($changes))) {
            return true;
        }
        if (!$this->read()) {
            return false;
        }
        $old = $new = $this->preferences();
        $defaults = ['language' => null] + $this->rc->config->all();
        foreach ($changes as $name => $value) {
            if ($value === null) {
                unset($new[$name]);
            } elseif (isset($old[$name]) || $value !== ($defaults[$name] ?? null)) {
                $new[$name] = $value;
            }
        }
        return $new === $old || $this->write(['preferences' => $new]);
    }

    /** The stored rows of a kind, by key. */
    private function rows(string $kind): array
    {
        $rows = [];
        foreach ($this->entries as $name => $row) {
            if (is_array($row) && preg_match("/^$kind-(0|[1-9]\d*)$/D", $name, $key) && $key[1] <= self::KEY_MAX) {
                $rows[$key[1]] = $row;
            }
        }
        return $rows;
    }

    private function id(int $key): int
    {
        return $this->rc->user->ID << self::KEY_BITS | $key;
    }

    /** Creates a row (no id), changes or deletes it (no record); a hook's answer. */
    private function save(string $kind, $id, ?array $record): array
    {
        $failed = ['abort' => true, 'result' => false];
        if (!$this->read()) {
            return $failed;
        }
        $rows = $this->rows($kind);
        $key = (int) $id & self::KEY_MAX;
        if ($id === null) {
            do {
                $key = random_int(1, self::KEY_MAX);
            } while (isset($rows[$key]));
        } elseif (!isset($rows[$key]) || $id != $this->id($key)) {
            return $failed;
        }
        $changes = ["$kind-$key" => $record === null ? null
            : array_intersect_key($record + ($rows[$key] ?? []), self::KINDS[$kind][2])];
        if ($kind === 'identity') {
            $changes += $this->implied + (empty($record['standard']) ? [] : ['standard' => $key]);
        }
        if (!$this->write($changes)) {
            $full = str_contains((string) $this->rc->get_storage()->get_error_str(), '[METADATA ');
            return $failed + ($full ? ['message' => 'This is too large to save, or you have saved too many.'] : []);
        }
        $this->refresh();
        return ['abort' => true, 'result' => $this->id($key)];
    }

    private function fill_tables(string $digest): void
    {
        $db = $this->rc->db;
        $user = $this->rc->user;
        $preferences = ['murder_digest' => $digest] + $this->preferences()
            + array_diff_key($user->get_prefs(), $this->shared($user->get_prefs()));

        $db->startTransaction();
        $db->query('UPDATE users SET preferences = ?, language = ? WHERE user_id = ?',
            serialize($preferences), $preferences['language'] ?? $user->language, $user->ID);
        foreach (self::KINDS as $kind => [$table, $id, $columns]) {
            $db->query("DELETE FROM $table WHERE user_id = ?", $user->ID);
            foreach ($this->rows($kind) as $key => $row) {
                $row = array_intersect_key(array_filter($this->for_table($kind, $key, $row), 'is_scalar'), $columns)
                    + $columns + [$id => $this->id($key), 'user_id' => $user->ID];
                $db->query(sprintf('INSERT OR IGNORE INTO %s (`%s`) VALUES (?%s)', $table,
                    implode('`, `', array_keys($row)), str_repeat(', ?', count($row) - 1)), array_values($row));
            }
        }
        $db->endTransaction();
        $this->rc->set_user(new rcube_user($user->ID));
    }

    private function for_table(string $kind, int $key, array $row): array
    {
        if ($kind === 'identity') {
            $row['standard'] = (int) ($key === ($this->entries['standard'] ?? 0));
            $row['email'] = is_string($row['email'] ?? null) ? rcube_utils::idn_to_ascii($row['email']) : '';
        } elseif ($kind === 'search') {
            $row['data'] = serialize($row['data'] ?? null);
        }
        return array_map(fn ($value) => is_bool($value) ? (int) $value : $value, $row);
    }
}
