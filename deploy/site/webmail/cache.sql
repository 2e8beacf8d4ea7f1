-- What plugin/contacts.php adds to Roundcube's tables.
PRAGMA journal_mode = WAL;
ALTER TABLE users ADD COLUMN sync_token text;
ALTER TABLE contacts ADD COLUMN href text;
ALTER TABLE contacts ADD COLUMN etag text;
CREATE UNIQUE INDEX ix_contacts_href ON contacts (user_id, href);
