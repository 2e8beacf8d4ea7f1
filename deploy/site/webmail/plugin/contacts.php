<?php

/**
 * The user's CardDAV address book `Default`. Roundcube's table is a copy, which
 * the parent class lists and searches. Changes go to Murder.
 */
class murder_contacts extends rcube_contacts
{
    private const CARDDAV = 'urn:ietf:params:xml:ns:carddav';
    private const CARDS_PER_REPORT = 200;
    private const UNREADABLE = 'Your contacts cannot be read now, so some may be missing or old.';

    public $groups = false;
    public $undelete = false;

    public function __construct(private rcmail $rc)
    {
        parent::__construct($rc->db, $rc->user->ID);
        $this->name = $rc->gettext('personaladrbook');
        $this->coltypes = array_fill_keys(array_keys(murder_card::SINGLE), ['limit' => 1])
            + array_map(fn ($field) => ['subtypes' => array_keys($field[1])], murder_card::MULTIPLE);

        if (!$this->sync() && ($rc->task === 'addressbook' || preg_match('/autocomplete|contacts/', $rc->action))) {
            $rc->output->show_message(self::UNREADABLE, 'error');
        }
    }

    public function get_record($id, $assoc = false)
    {
        $this->result = null;
        if (!($row = $this->row($id))) {
            return null;
        }
        if ($this->rc->action === 'edit') {
            $_SESSION['murder_edited'][$id] = $row['etag'];
        }
        $record = (new murder_card($row['vcard']))->record()
            + ['ID' => $row['contact_id'], 'contact_id' => $row['contact_id'], 'vcard' => $row['vcard']];
        $this->result = new rcube_result_set(1);
        $this->result->add($record);
        return $assoc ? $record : $this->result;
    }

    public function insert($record, $check = false)
    {
        foreach ($check ? self::get_col_values('email', $record, true) : [] as $email) {
            if ($this->search('email', $email, self::SEARCH_STRICT, false)->count) {
                return false;
            }
        }
        if (empty($record['vcard'])) {
            $card = new murder_card();
            $card->edit($record);
        } else {
            $card = new murder_card($record['vcard']);
        }
        $uid = bin2hex(random_bytes(16));
        $card->need_uid($uid);
        if (!$this->change('PUT', "$uid.vcf", ['If-None-Match' => '*'], $card->text())) {
            return false;
        }
        // Should the sync fail, the next one replaces this.
        $this->keep("$uid.vcf", '""', $card->text());
        $this->sync();
        return $this->db->fetch_array($this->db->query(
            'SELECT contact_id FROM contacts WHERE user_id = ? AND href = ?', $this->user_id, "$uid.vcf"))[0];
    }

    /** Refused if the card is no longer the one that the form has shown. */
    public function update($id, $record)
    {
        if (!($row = $this->row($id))) {
            return false;
        }
        $card = new murder_card($row['vcard']);
        $card->edit($record);
        $etag = $_SESSION['murder_edited'][$id] ?? $row['etag'];
        if (!$this->change('PUT', $row['href'], ['If-Match' => $etag], $card->text())) {
            return false;
        }
        $this->sync();
        return true;
    }

    public function delete($ids, $force = true)
    {
        $rows = array_filter(array_map([$this, 'row'], is_array($ids) ? $ids : explode(self::SEPARATOR, $ids)));
        $deleted = array_filter($rows, fn ($row) => $this->change('DELETE', $row['href'], ['If-Match' => $row['etag']]));
        $this->sync();
        return count($deleted) === count($rows) ? count($rows) : false;
    }

    public function delete_all($with_groups = false)
    {
        $result = $this->db->query('SELECT contact_id FROM contacts WHERE user_id = ? AND del = 0', $this->user_id);
        return $this->delete($result->fetchAll(PDO::FETCH_COLUMN));
    }

    private function row($id)
    {
        return $this->db->fetch_assoc($this->db->query(
            'SELECT * FROM contacts WHERE contact_id = ? AND user_id = ? AND del = 0', $id, $this->user_id));
    }

    private function request(string $method, string $path, array $headers, string $body): array
    {
        return murder::http($method, $path, [
            'auth' => [$_SESSION['username'], $this->rc->get_user_password()],
            'headers' => $headers + ['Content-Type' => 'application/xml; charset=utf-8'],
            'body' => $body,
        ]);
    }

    /** The answer if it is a multistatus, else null. */
    private function query(string $method, string $path, string $body, &$status = null): ?DOMXPath
    {
        [$status, $text] = $this->request($method, $path, ['Depth' => '0'], $body);
        $document = new DOMDocument();
        if ($status !== 207 || $text === '' || !$document->loadXML($text, LIBXML_NONET | LIBXML_PARSEHUGE)) {
            return null;
        }
        $answer = new DOMXPath($document);
        $answer->registerNamespace('d', 'DAV:');
        $answer->registerNamespace('c', self::CARDDAV);
        return $answer;
    }

    /** The path has the account's name, which may differ from the login's. */
    private function book(): ?string
    {
        if (empty($_SESSION['murder_book'])) {
            $principal = $this
                ->query('PROPFIND', '/dav/', '<propfind xmlns="DAV:"><prop><current-user-principal/></prop></propfind>')
                ?->evaluate('string(//d:current-user-principal/d:href)');
            $_SESSION['murder_book'] = $principal ? '/dav/addressbooks/user/' . basename($principal) . '/Default/' : null;
        }
        return $_SESSION['murder_book'];
    }

    private function change(string $method, string $href, array $headers, string $card = ''): bool
    {
        [$status] = ($book = $this->book())
            ? $this->request($method, $book . $href, $headers + ['Content-Type' => 'text/vcard; charset=utf-8'], $card)
            : [503];
        if ($status >= 200 && $status < 300) {
            return true;
        }
        $this->set_error(self::ERROR_SAVING, match ($status) {
            412 => 'This contact was changed elsewhere. Open it again.',
            0, 500, 502, 504 => 'The server cannot tell whether this was done. Check before you try again.',
            default => "The server has refused this change (HTTP status $status).",
        });
        return false;
    }

    /** RFC 6578. */
    private function sync(): bool
    {
        $this->cache = $this->result = null;
        if (!($book = $this->book())) {
            return false;
        }
        $known = null;
        do {
            $token = $this->db->fetch_array($this->db->query(
                'SELECT sync_token FROM users WHERE user_id = ?', $this->user_id))[0] ?? '';
            if ($token === $known) { // the table takes no change
                return false;
            }
            $known = $token;
            $answer = $this->changes($book, $token, $status);
            if ($status === 404) { // the user has deleted the book
                $this->request('MKCOL', $book, [], '<mkcol xmlns="DAV:"><set><prop><resourcetype><collection/>'
                    . '<addressbook xmlns="' . self::CARDDAV . '"/></resourcetype></prop></set></mkcol>');
            }
            if (in_array($status, [403, 404, 409])) { // or the token has expired
                $answer = $this->changes($book, $token = '', $status);
            }
            if (!$answer) {
                return false;
            }
        } while (!$this->apply($answer, $known, $token === ''));
        return true;
    }

    private function changes(string $book, string $token, &$status): ?DOMXPath
    {
        return $this->query('REPORT', $book, '<sync-collection xmlns="DAV:"><sync-token>'
            . htmlspecialchars($token, ENT_XML1) . '</sync-token><sync-level>1</sync-level>'
            . '<limit><nresults>' . self::CARDS_PER_REPORT . '</nresults></limit><prop><getetag/>'
            . '<address-data xmlns="' . self::CARDDAV . '"/></prop></sync-collection>', $status);
    }

    /** False if there is more, or another request has moved the copy on meanwhile. */
    private function apply(DOMXPath $answer, string $known, bool $is_first): bool
    {
        $token = $answer->evaluate('string(/d:multistatus/d:sync-token)');
        if ($token === $known && !$is_first) {
            return true;
        }
        $this->db->startTransaction();
        $is_complete = $is_ours = (bool) $this->db->affected_rows($this->db->query(
            "UPDATE users SET sync_token = ? WHERE user_id = ? AND ifnull(sync_token, '') = ?", $token, $this->user_id, $known));
        if ($is_ours && $is_first) {
            $this->db->query('UPDATE contacts SET del = 1 WHERE user_id = ?', $this->user_id);
        }
        foreach ($is_ours ? $answer->query('/d:multistatus/d:response') : [] as $response) {
            $value = fn ($path) => $answer->evaluate("string($path)", $response);
            if (str_contains($value('d:status'), ' 507')) {
                $is_complete = false;
            } else {
                $this->keep(basename($value('d:href')), $value('.//d:getetag'), $value('.//c:address-data'));
            }
        }
        $this->db->endTransaction();
        return $is_complete;
    }

    /** A deleted card, which has no text, keeps its row, so that no other gets its id. */
    private function keep(string $href, string $etag, string $text): void
    {
        $card = new murder_card($text);
        $record = array_diff_key($card->record(), ['photo' => 1]);
        $words = '';
        array_walk_recursive($record, function ($value) use (&$words) {
            $words .= ' ' . rcube_utils::normalize_string($value);
        });
        $row = [
            'del' => (int) ($text === '' || $card->is_group()), 'etag' => $etag, 'vcard' => $text,
            'name' => $record['name'], 'firstname' => $record['firstname'] ?? '',
            'surname' => $record['surname'] ?? '', 'words' => $words,
            'email' => implode(self::SEPARATOR, self::get_col_values('email', $record, true)),
        ];
        $columns = implode(', ', array_keys($row));
        $marks = '?' . str_repeat(', ?', count($row) - 1);
        $this->db->query("INSERT INTO contacts (user_id, href, $columns) VALUES (?, ?, $marks)"
            . " ON CONFLICT (user_id, href) DO UPDATE SET ($columns) = ($marks)",
            [$this->user_id, $href, ...array_values($row), ...array_values($row)]);
    }
}
