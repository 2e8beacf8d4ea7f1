<?php

/**
 * A vCard 3 or 4 as the fields of Roundcube's form. An edit rewrites only the
 * values that the user has changed; rcube_vcard would rewrite the whole card.
 */
class murder_card
{
    /** The form has the first such property, or one component of it. */
    public const SINGLE = [
        'name' => ['FN', null], 'surname' => ['N', 0], 'firstname' => ['N', 1],
        'middlename' => ['N', 2], 'prefix' => ['N', 3], 'suffix' => ['N', 4],
        'nickname' => ['NICKNAME', null], 'jobtitle' => ['TITLE', null],
        'organization' => ['ORG', 0], 'department' => ['ORG', 1],
        'birthday' => ['BDAY', null], 'notes' => ['NOTE', null], 'photo' => ['PHOTO', null],
    ];
    /** The form has all such properties. Its subtypes, with their TYPE. */
    public const MULTIPLE = [
        'email' => ['EMAIL', self::PLACES],
        'phone' => ['TEL', ['mobile' => 'cell', 'workfax' => 'work,fax', 'homefax' => 'home,fax', 'pager' => 'pager'] + self::PLACES],
        'address' => ['ADR', self::PLACES],
        'website' => ['URL', self::PLACES],
    ];
    private const PLACES = ['home' => 'home', 'work' => 'work', 'other' => ''];
    private const ADDRESS = [2 => 'street', 'locality', 'region', 'zipcode', 'country'];

    /** Each is [NAME, all before the colon, the raw value]. */
    private array $lines = [];

    public function __construct(string $text = "BEGIN:VCARD\nVERSION:3.0\nFN:\nN:;;;;\nEND:VCARD")
    {
        foreach (preg_split('/\r?\n/', preg_replace('/\r?\n[ \t]/', '', $text), -1, PREG_SPLIT_NO_EMPTY) as $line) {
            preg_match('/^((?:[\w-]+\.)?([\w-]*)(?:[^":]++|"[^"]*+"?)*+):?(.*)$/sD', $line, $parts);
            $this->lines[] = [strtoupper($parts[2]), $parts[1], $parts[3]];
        }
    }

    public function text(): string
    {
        $text = '';
        foreach ($this->lines as [, $head, $value]) {
            for ($rest = "$head:$value", $start = 0; $start < strlen($rest); $start += strlen($piece)) {
                $piece = substr($rest, $start, 78);
                $piece = mb_strcut($piece, 0, 74, 'UTF-8') ?: $piece;
                $text .= ($start ? ' ' : '') . "$piece\r\n";
            }
        }
        return $text;
    }

    public function is_group(): bool
    {
        return !strcasecmp($this->raw('KIND') ?: $this->raw('X-ADDRESSBOOKSERVER-KIND'), 'group');
    }

    public function need_uid(string $uid): void
    {
        if ($this->raw('UID') === '') {
            $this->add('UID', 'UID', $uid);
        }
    }

    public function record(): array
    {
        $record = [];
        foreach (array_keys(self::SINGLE) as $field) {
            if (($value = $this->single($field)) !== '') {
                $record[$field] = $value;
            }
        }
        foreach (array_keys(self::MULTIPLE) as $field) {
            foreach ($this->multiple($field) as [$subtype, $value]) {
                $record["$field:$subtype"][] = $value;
            }
        }
        return $record + ['name' => ''];
    }

    /** Takes what the form has sent. It sends a photo only if that has changed. */
    public function edit(array $record): void
    {
        $record += ['photo' => $this->single('photo')];
        foreach (array_keys(self::SINGLE) as $field) {
            $value = (string) current((array) ($record[$field] ?? ''));
            $is_same = match ($field) {
                'photo' => $value === $this->single($field),
                'notes' => trim(str_replace("\r", '', $value)) === trim($this->single($field)),
                default => self::same($value, $this->single($field)),
            };
            if (!$is_same) {
                $this->set_single($field, $value);
            }
        }
        foreach (array_keys(self::MULTIPLE) as $field) {
            $wanted = [];
            foreach ($record as $key => $values) {
                [$name, $subtype] = explode(':', "$key:");
                foreach ($name === $field ? (array) $values : [] as $value) {
                    $wanted[] = [$subtype ?: 'other', $value];
                }
            }
            $this->set_multiple($field, $wanted);
        }
    }

    /** A browser drops the line breaks of a one-line field. */
    private static function same($a, $b): bool
    {
        $plain = fn ($value) => str_replace(["\r", "\n"], '', trim($value));
        if (is_array($a)) {
            return !array_filter(self::ADDRESS, fn ($part) => !self::same($a[$part] ?? '', $b[$part] ?? ''));
        }
        return $plain($a) === $plain($b);
    }

    private static function escape(string $text): string
    {
        return strtr($text, ['\\' => '\\\\', ';' => '\;', ',' => '\,', "\r" => '', "\n" => '\n']);
    }

    private static function unescape(string $raw): string
    {
        return preg_replace_callback('/\\\\(.)/s', fn ($m) => strtolower($m[1]) === 'n' ? "\n" : $m[1], $raw);
    }

    private static function components(string $raw): array
    {
        return preg_split('/\\\\.(*SKIP)(*FAIL)|;/s', $raw);
    }

    private function find(string $name): ?int
    {
        return array_key_first(array_filter($this->lines, fn ($line) => $line[0] === $name));
    }

    private function raw(string $name): string
    {
        return $this->lines[$this->find($name) ?? -1][2] ?? '';
    }

    private function add(string $name, string $head, string $value): void
    {
        $end = array_pop($this->lines);
        array_push($this->lines, [$name, $head, $value], $end);
    }

    /** What the form cannot show is empty, and so stays as it is. */
    private function single(string $field): string
    {
        [$name, $component] = self::SINGLE[$field];
        $raw = $this->raw($name);

        if ($field === 'birthday') {
            return preg_match('/^(\d{4})-?(\d\d)-?(\d\d)$/', $raw, $date) && checkdate($date[2], $date[3], $date[1])
                ? "$date[1]-$date[2]-$date[3]" : '';
        }
        if ($field === 'photo') {
            return (string) base64_decode(preg_replace('/^data:[^,]*,/', '', $raw), true);
        }
        return self::unescape($component === null ? $raw : self::components($raw)[$component] ?? '');
    }

    private function set_single(string $field, string $value): void
    {
        [$name, $component] = self::SINGLE[$field];
        $at = $this->find($name);
        $head = $this->lines[$at ?? -1][1] ?? $name;
        $is_v4 = $this->raw('VERSION') === '4.0';
        $raw = self::escape($value);

        if ($component !== null) {
            $parts = array_pad(self::components($this->raw($name)), $name === 'N' ? 5 : $component + 1, '');
            $parts[$component] = $raw;
            $raw = implode(';', $parts);
        } elseif ($field === 'birthday') {
            [$head, $raw] = [$name, $is_v4 ? str_replace('-', '', $raw) : $raw];
        } elseif ($field === 'photo' && $value !== '') {
            $type = rcube_mime::image_content_type($value);
            $head = $is_v4 ? $name : "$name;ENCODING=b;TYPE=" . strtoupper(basename($type));
            $raw = ($is_v4 ? "data:$type;base64," : '') . base64_encode($value);
        }
        if ($at === null) {
            $this->add($name, $head, $raw);
        } elseif ($raw === '' && $name !== 'FN') {
            unset($this->lines[$at]);
        } else {
            $this->lines[$at] = [$name, $head, $raw];
        }
    }

    /** [subtype, value] by line. */
    private function multiple(string $field): array
    {
        [$name, $subtypes] = self::MULTIPLE[$field];
        $found = [];
        foreach (array_filter($this->lines, fn ($line) => $line[0] === $name) as $at => [, $head, $raw]) {
            preg_match_all('/;type=([^;]*)/', strtolower($head), $types);
            $types = preg_split('/[",]/', implode(',', $types[1]));
            $subtype = array_key_first(array_filter($subtypes,
                fn ($type) => !array_diff(array_filter(explode(',', $type)), $types)));
            if ($field === 'address') {
                $parts = array_map([self::class, 'unescape'], array_pad(self::components($raw), 7, ''));
                $value = array_combine(self::ADDRESS, array_slice($parts, 2, 5));
            } else {
                $value = self::unescape($field === 'phone' ? preg_replace('/^tel:/i', '', $raw) : $raw);
            }
            if (trim(implode('', (array) $value)) !== '') {
                $found[$at] = [$subtype, $value];
            }
        }
        return $found;
    }

    private function set_multiple(string $field, array $wanted): void
    {
        [$name, $subtypes] = self::MULTIPLE[$field];
        $wanted = array_filter($wanted, fn ($new) => trim(implode('', (array) $new[1])) !== '');
        $left = $this->multiple($field);

        // The first pass keeps lines. The second finds those with a new value.
        foreach ([true, false] as $is_same) {
            foreach ($wanted as $index => [$subtype, $value]) {
                $at = array_key_first(array_filter($left,
                    fn ($old) => $old[0] === $subtype && (!$is_same || self::same($old[1], $value))));
                if ($at === null) {
                    continue;
                }
                if (!$is_same) {
                    [, $head, $raw] = $this->lines[$at];
                    $head = $field === 'phone' ? preg_replace('/;VALUE=uri/i', '', $head) : $head;
                    $this->lines[$at] = [$name, $head, self::encode($field, $value, $raw)];
                }
                unset($left[$at], $wanted[$index]);
            }
        }
        $this->lines = array_diff_key($this->lines, $left);
        foreach ($wanted as [$subtype, $value]) {
            $type = $subtypes[$subtype] ?? '';
            $this->add($name, $name . ($type ? ";TYPE=$type" : ''), self::encode($field, $value, ''));
        }
    }

    private static function encode(string $field, $value, string $old): string
    {
        if ($field !== 'address') {
            return $field === 'website' ? strtr($value, ["\r" => '', "\n" => '']) : self::escape($value);
        }
        $parts = array_pad(self::components($old), 7, '');
        foreach (self::ADDRESS as $index => $part) {
            $parts[$index] = self::escape($value[$part] ?? '');
        }
        return implode(';', $parts);
    }
}
