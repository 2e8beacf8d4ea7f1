<?php

require_once __DIR__ . '/card.php';
require_once __DIR__ . '/contacts.php';
require_once __DIR__ . '/settings.php';

/**
 * Lets Roundcube keep all that lasts in Murder.
 *
 * Roundcube finds a user's rows by name and host. Each login here has a host
 * name of its own, so it starts with an empty cache that no other login sees.
 */
class murder extends rcube_plugin
{
    private const HTTP_TIMEOUT_S = 90;

    private rcmail $rc;
    private murder_settings $settings;

    public function init()
    {
        $this->rc = rcmail::get_instance();
        $this->settings = new murder_settings($this->rc);

        $this->add_hook('authenticate', fn () => ['host' => 'login-' . bin2hex(random_bytes(16))]);
        $this->add_hook('storage_connect', [$this, 'connect']);
        $this->add_hook('login_after', [$this, 'logged_in']);
        $this->add_hook('ready', [$this, 'ready']);
        $this->add_hook('session_destroy', [$this, 'forget']);
        $this->add_hook('settings_actions', [$this, 'link_account_page']);
        $this->register_action('plugin.murder-account', function () {
            header('Location: /account');
            exit;
        });
        $this->add_hook('addressbooks_list', fn ($args) => ['sources' => ['carddav' => [
            'id' => 'carddav', 'name' => $this->rc->gettext('personaladrbook'),
            'groups' => false, 'readonly' => false,
        ]] + $args['sources']]);
        $this->add_hook('addressbook_get', fn ($args) =>
            $args['id'] === 'carddav' ? ['instance' => new murder_contacts($this->rc)] : null);
    }

    /** A request to Murder. Without an answer, the status is 0. */
    public static function http(string $method, string $path, array $options): array
    {
        $rc = rcmail::get_instance();
        $options['headers']['Host'] = getenv('MAIL_HOST');
        try {
            $response = $rc->get_http_client()->request($method, $rc->config->get('murder_url') . $path, $options + [
                'verify' => false, 'proxy' => [], 'http_errors' => false, 'expect' => false,
                'allow_redirects' => false, 'timeout' => self::HTTP_TIMEOUT_S,
            ]);
            return [$response->getStatusCode(), (string) $response->getBody()];
        } catch (RuntimeException $error) {
            rcube::raise_error("Murder does not answer $method: " . $error->getMessage(), true);
            return [0, ''];
        }
    }

    /** With the browser's address, so that Murder throttles only that. */
    public function connect(array $args): array
    {
        [$host, $scheme, $port] = rcube_utils::parse_host_uri($this->rc->config->get('imap_host'), 143, 993);

        return [
            'host' => $host, 'port' => $port,
            'ssl_mode' => in_array($scheme, ['ssl', 'tls']) ? $scheme : null,
            'preauth_ident' => ['name' => 'Roundcube', 'x-originating-ip' => rcube_utils::remote_addr()],
        ];
    }

    public function logged_in(): void
    {
        $this->settings->refresh();
        $this->rc->user->get_hash(); // names the unsent drafts in the browser
    }

    public function ready(): void
    {
        $db = $this->rc->db;
        $user = $this->rc->user;

        // SQLite gives the number of a deleted row to another login.
        if ($user->data['mail_host'] !== $_SESSION['storage_host']) {
            $user->reset();
            $this->end_session();
        }
        if (strtotime($user->data['last_login'] . ' UTC') < time() - 60) {
            $user->touch();
            $idle_s = 3600 + 2 * 60 * $this->rc->config->get('session_lifetime');
            $db->query('DELETE FROM users WHERE last_login < ' . $db->now(-$idle_s));
        }
        // A background request may overlap this session's own change of password.
        if (!$this->settings->refresh() && !$this->rc->output->ajax_call
            && $this->rc->get_storage()->conn->resultcode === 'AUTHENTICATIONFAILED'
        ) {
            $this->end_session();
        }
    }

    private function end_session(): void
    {
        $this->rc->kill_session();
        $this->rc->output->redirect(['_task' => 'login', '_err' => 'session']);
    }

    public function forget(): void
    {
        $this->rc->db->query('DELETE FROM users WHERE mail_host = ?', $_SESSION['storage_host'] ?? '');
    }

    public function link_account_page(array $args): array
    {
        $this->rc->load_language(null, ['murder.account' => 'Account and vacation']);
        $args['actions'][] = [
            'action' => 'plugin.murder-account', 'class' => 'vacation',
            'label' => 'account', 'title' => 'account', 'domain' => 'murder',
        ];
        return $args;
    }
}
