<?php
// Roundcube's settings. A site's own go into /etc/murder-site/roundcube.php.

$config['plugins'] = ['murder', 'archive', 'managesieve', 'markasjunk', 'password'];

$config['db_dsnw'] = 'sqlite:////var/lib/roundcube-site/cache/sqlite.db';
$config['temp_dir'] = '/var/lib/roundcube-site/cache/temp';
$config['log_driver'] = 'stdout'; // PHP-FPM passes it to standard error
$config['smtp_log'] = false;

$config['des_key'] = hex2bin(getenv('WEBMAIL_SECRET'));
$config['cipher_method'] = 'AES-256-CBC';
$config['session_path'] = '/webmail/';
$config['session_samesite'] = 'Lax';
$config['session_lifetime'] = 30;
$config['request_path'] = '/webmail/';

$config['mail_domain'] = $config['username_domain'] = getenv('MAIL_DOMAIN');
$config['login_username_filter'] = '/^[^\x00-\x1f\x7f]+$/D';
// Murder throttles by address. Roundcube would let anybody lock a user out.
$config['login_rate_limit'] = 0;

// All of these are this machine's HAProxy, whose certificate has another name.
$config['imap_host'] = 'unix:///run/site/webmail-imap/imap';
$config['smtp_host'] = 'ssl://127.0.0.1:465';
$config['managesieve_host'] = 'tls://127.0.0.1:4190';
$config['murder_url'] = 'https://127.0.0.1:443';
$config['smtp_conn_options'] = $config['managesieve_conn_options'] = [
    'ssl' => ['verify_peer' => false, 'verify_peer_name' => false],
];
// Application passwords do not work with SCRAM.
$config['imap_auth_type'] = $config['smtp_auth_type'] = 'PLAIN';
$config['managesieve_auth_type'] = 'PLAIN';
$config['smtp_helo_host'] = getenv('MAIL_HOST');
$config['max_message_size'] = 60000000; // as Postfix's

$config['create_default_folders'] = true;
$config['archive_mbox'] = 'Archive';

// The vacation reply is on the account page, to which the settings link.
$config['managesieve_vacation'] = 0;

$config['password_driver'] = 'murder';
$config['password_confirm_current'] = true;
$config['password_minimum_length'] = 0; // Murder has the rules

$config['address_book_type'] = '';
$config['default_addressbook'] = 'carddav';
$config['autocomplete_addressbooks'] = ['carddav'];
$config['collected_recipients'] = $config['collected_senders'] = false;
$config['dont_override'] = [
    'skin', 'default_addressbook', 'collected_recipients', 'collected_senders',
];

// In KiB. A signature with its images must fit into one METADATA entry.
$config['identity_image_size'] = $config['response_image_size'] = 20;

// The preferences that Murder keeps; others last for one login. A user can write
// them with any IMAP client, and they override the settings of the same name.
// Never list one that names a host, a file or a program.
$config['murder_preferences'] = explode(' ', preg_replace('/\s+/', ' ',
    'addressbook_name_listing addressbook_pagesize addressbook_search_mods
    addressbook_sort_col archive_mbox archive_type autocomplete_single
    autoexpand_threads check_all_folders client_hash collapsed_abooks
    collapsed_folders compose_extwin compose_save_localstorage contact_form_mode
    date_format date_long date_short default_charset default_font
    default_font_size default_list_mode delete_junk display_next draft_autosave
    drafts_mbox dsn_default flag_for_deletion force_7bit forward_attachment
    htmleditor inline_images junk_mbox language layout list_cols
    lock_special_folders logout_expunge
    logout_purge mail_pagesize mail_read_time mailvelope_main_keyring mdn_default
    mdn_requests message_extwin message_show_email message_sort_col
    message_sort_order message_threading mime_param_folding namespace_fixed
    prefer_html prettydate read_on_archive read_when_deleted refresh_interval
    reply_all_mode reply_mode reply_same_folder search_mods search_scope sent_mbox
    show_images show_real_foldernames show_sig sig_below sig_separator
    skip_deleted spellcheck_before_send spellcheck_ignore_caps
    spellcheck_ignore_nums spellcheck_ignore_syms standard_windows
    strip_existing_sig time_format timezone trash_mbox'));

if (file_exists('/etc/murder-site/roundcube.php')) {
    require '/etc/murder-site/roundcube.php';
}
