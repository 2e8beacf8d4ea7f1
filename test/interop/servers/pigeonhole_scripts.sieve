## from_contains
require ["fileinto"];
# rule:[Ralf]
if allof (header :contains "from" "ralf")
{
	fileinto "People";
}
## subject_tags
require ["fileinto"];
# rule:[Patches]
if allof (header :contains "subject" "[PATCH")
{
	fileinto "Patches";
	stop;
}
# rule:[Replies]
if allof (header :matches "subject" "Re: *")
{
	fileinto "Replies";
}
## any_of_several_headers
require ["fileinto"];
# rule:[Lists]
if anyof (header :contains ["to","cc"] ["linux-mips","fork@"], header :contains "sender" "admin")
{
	fileinto "Lists";
}
## negations
require ["fileinto"];
# rule:[Strangers]
if allof (not header :contains "to" "linux", not exists "List-Id", not header :is "precedence" "bulk")
{
	fileinto "Strangers";
}
## exists_and_empty
require ["copy","fileinto"];
# rule:[Threads]
if allof (exists ["In-Reply-To","References"])
{
	fileinto :copy "Threads";
}
# rule:[No subject]
if anyof (not exists "subject", header :is "subject" "")
{
	fileinto "Untitled";
}
## sizes
require ["fileinto"];
# rule:[Large]
if allof (size :over 100K)
{
	fileinto "Large";
	stop;
}
# rule:[Small]
if allof (size :under 2K)
{
	fileinto "Small";
}
## discard_and_stop
require ["fileinto"];
# rule:[Junk]
if anyof (header :contains "subject" "$$$", header :contains "subject" "free", header :contains "subject" "money")
{
	discard;
	stop;
}
# rule:[All]
if true
{
	fileinto "Rest";
}
## disabled_rule
require ["fileinto"];
# rule:[Off]
if false # allof (header :contains "subject" "a")
{
	fileinto "Never";
}
# rule:[On]
if allof (header :contains "x-mailer" "outlook")
{
	fileinto "Outlook";
	keep;
}
## elsif_chain
require ["fileinto"];
if header :contains "content-type" "multipart/signed" {
	fileinto "Signed";
} elsif header :contains "content-type" "multipart" {
	fileinto "Multipart";
} elsif header :contains "content-type" "text/html" {
	fileinto "Html";
} else {
	keep;
}
## folded_headers
require ["copy","fileinto"];
# rule:[Charset]
if allof (header :contains "content-type" "; charset")
{
	fileinto :copy "Charset";
}
# rule:[Relay]
if allof (header :matches "received" "*) by *.org (*")
{
	fileinto :copy "Relayed";
}
## non_ascii_keys
require ["fileinto"];
# rule:[Umlaute]
if anyof (header :contains ["from","to","cc","subject"] ["ü","ö","ä","é","ł","の","的"])
{
	fileinto "Größe";
}
## octet_comparator
require ["fileinto"];
# rule:[Shouting]
if anyof (header :comparator "i;octet" :contains "subject" "MIPS", header :comparator "i;octet" :matches "subject" "RE:*")
{
	fileinto "Capitals";
}
## wildcards
require ["copy","fileinto"];
# rule:[Series]
if allof (header :matches "subject" "[*?/?]*")
{
	fileinto :copy "Series";
}
# rule:[Questions]
if allof (header :matches "subject" "*\\?")
{
	fileinto :copy "Questions";
}
# rule:[Stars]
if allof (header :matches "subject" "*\\**")
{
	fileinto :copy "Stars";
}
## address_domain
require ["fileinto"];
# rule:[Webmail]
if anyof (address :domain :is "from" ["gmail.com","yahoo.com","hotmail.com"], address :domain :matches "from" "*.de")
{
	fileinto "Domains";
}
## address_localpart
require ["fileinto"];
# rule:[Roles]
if allof (address :localpart :is ["to","cc"] ["linux-kernel","ralf","webmaster","zzzz"])
{
	fileinto "Roles";
}
## address_all
require ["copy","fileinto"];
# rule:[List]
if allof (address :is "to" "linux-mips@linux-mips.org")
{
	fileinto :copy "List";
}
# rule:[Commercial]
if allof (address :matches "from" "*@*.com")
{
	fileinto :copy "Commercial";
}
## subaddress
require ["copy","envelope","fileinto","subaddress"];
# rule:[Tagged]
if allof (address :detail :matches ["from","to","cc"] "*")
{
	fileinto :copy "Tagged";
}
# rule:[Envelope]
if allof (envelope :user :is "to" "subaddress", envelope :detail :is "from" "3")
{
	fileinto "Three";
}
## envelope
require ["envelope","fileinto"];
# rule:[Bounces]
if allof (envelope :is "from" "")
{
	fileinto "Bounces";
	stop;
}
# rule:[Partner]
if allof (envelope :domain :is "from" "example.org", envelope :localpart :matches "from" "*1")
{
	fileinto "Partner";
}
## count_addresses
require ["comparator-i;ascii-numeric","fileinto","relational"];
# rule:[Crowd]
if allof (address :count "ge" :comparator "i;ascii-numeric" ["to","cc"] "6")
{
	fileinto "Crowd";
}
## count_headers
require ["comparator-i;ascii-numeric","fileinto","relational"];
# rule:[Repeated]
if anyof (header :count "gt" :comparator "i;ascii-numeric" ["cc","references","x-spam-status"] "1")
{
	fileinto "Repeated";
}
## numeric_values
require ["comparator-i;ascii-numeric","fileinto","imap4flags","relational"];
# rule:[Urgent]
if allof (header :value "lt" :comparator "i;ascii-numeric" "x-priority" "3")
{
	addflag "\\Flagged";
}
# rule:[Recent]
if allof (header :value "ge" :comparator "i;ascii-numeric" "x-archive-position" "30000")
{
	fileinto "Recent";
}
## text_values
require ["fileinto","relational"];
# rule:[First half]
if allof (address :value "lt" :localpart "from" "m")
{
	fileinto "A-L";
}
## regex_subject
require ["copy","fileinto","regex"];
# rule:[Versions]
if allof (header :regex "subject" "^\\[(RFC|PATCH)[^]]* v[0-9]+")
{
	fileinto :copy "Versions";
}
# rule:[Forwards]
if allof (header :regex "subject" "^((re|aw|fwd?):[[:space:]]*){2,}")
{
	fileinto :copy "Chains";
}
## regex_octet
require ["fileinto","regex"];
# rule:[No lower case]
if allof (header :comparator "i;octet" :regex "subject" "^[^[:lower:]]+$")
{
	fileinto "Shouting";
}
## regex_address
require ["fileinto","regex"];
# rule:[Numbers]
if anyof (address :localpart :regex "from" "[0-9]{3,}$", header :regex "message-id" "\\<git\\>")
{
	fileinto "Generated";
}
## body_text
require ["body","fileinto"];
# rule:[Unsubscribe]
if anyof (body :text :contains "unsubscribe", body :text :contains "click here")
{
	fileinto "Adverts";
}
## body_non_ascii
require ["body","fileinto"];
# rule:[Accents]
if allof (body :text :contains ["für","été","日本","©"])
{
	fileinto "Accents";
}
## body_raw
require ["body","fileinto"];
# rule:[Encoded]
if anyof (body :raw :contains "Content-Transfer-Encoding: base64", body :raw :contains "=20")
{
	fileinto "Encoded";
}
## body_content
require ["body","copy","fileinto"];
# rule:[Links]
if allof (body :content "text/html" :contains "<a href")
{
	fileinto :copy "Links";
}
# rule:[Attachments]
if allof (body :content ["image","application/octet-stream"] :contains "")
{
	fileinto :copy "Attachments";
}
## body_patterns
require ["body","copy","fileinto","regex"];
# rule:[Signed off]
if allof (body :text :matches "*Signed-off-by:*diff --git*")
{
	fileinto :copy "Diffs";
}
# rule:[Prices]
if allof (body :text :regex "\\$[0-9]+\\.[0-9]{2}")
{
	fileinto :copy "Prices";
}
## date_ranges
require ["date","fileinto","relational"];
# rule:[Autumn]
if allof (date :zone "+0200" :value "ge" "date" "date" "2002-09-01", date :zone "+0200" :value "le" "date" "date" "2002-11-30")
{
	fileinto "Autumn";
}
## date_parts
require ["copy","date","fileinto","relational"];
# rule:[Weekend]
if allof (date :originalzone :is "date" "weekday" ["0","6"])
{
	fileinto :copy "Weekend";
}
# rule:[Night]
if allof (date :zone "-0500" :value "lt" "date" "hour" "06")
{
	fileinto :copy "Night";
}
# rule:[East]
if allof (date :originalzone :matches "date" "iso8601" "*+0?:00")
{
	fileinto :copy "East";
}
## current_date
require ["date","fileinto","relational"];
# rule:[Past]
if allof (currentdate :zone "+0000" :value "lt" "date" "2020-01-01")
{
	discard;
}
# rule:[Present]
if allof (currentdate :zone "+0100" :value "ge" "iso8601" "2020-01-01T00:00:00+01:00", exists "cc")
{
	fileinto "Present";
}
## index
require ["copy","date","fileinto","index"];
# rule:[Origin]
if allof (header :index 1 :last :contains "received" "localhost")
{
	fileinto :copy "Local";
}
# rule:[Year]
if allof (exists "x-original-date", date :index 1 :originalzone :is "x-original-date" "year" "2002")
{
	fileinto :copy "2002";
}
## flags
require ["fileinto","imap4flags"];
# rule:[Read]
if allof (exists "list-id")
{
	setflag "\\Seen";
}
# rule:[Mark]
if allof (header :contains "subject" "fix")
{
	addflag ["\\Flagged","$label1"];
}
# rule:[Unread]
if allof (header :contains "subject" "re:")
{
	removeflag "\\Seen";
	fileinto "Replies";
}
## flags_of_each_copy
require ["copy","fileinto","imap4flags"];
addflag "Seen1 \\Answered";
if header :contains "subject" "e" {
	fileinto :copy :flags ["\\Draft","Copy"] "Copies";
}
if hasflag :contains "answered" {
	if exists "cc" { keep :flags "Kept"; }
}
addflag "Late";
## the_same_folder_twice
require ["fileinto","imap4flags"];
if exists "to" { fileinto :flags "First" "Twice"; }
if exists "cc" { fileinto :flags "Second" "Twice"; }
if exists "sender" { fileinto "INBOX"; keep; }
## list_folders
require ["fileinto","mailbox","variables"];
if header :matches "list-id" "*<*.*>*" {
	set :lower "list" "${2}";
	if string :matches "${list}" ["fork","ilug","linux-mips","notmuch","exmh-*"] {
		fileinto :create "Lists/${list}";
	}
}
## regex_captures
require ["fileinto","imap4flags","regex","variables"];
if header :regex "subject" "^(re: )?\\[([a-z]|[a-z]{2,8})" {
	set :lower :upperfirst "tag" "${2}";
	set :length "size" "${2}";
	if string :regex "${tag}" "^[A-P]" { addflag "tag${size}"; }
	if string :is "${1}" "" { fileinto "Topics"; }
}
## archive_by_year
require ["date","fileinto","mailbox","regex","variables"];
if date :originalzone :regex "date" "year" "^20[0-2][0-9]$" {
	fileinto :create "Archive/${0}";
}
## missing_folder
require ["fileinto","mailbox"];
if mailboxexists "Missing" {
	discard;
} elsif allof (mailboxexists ["INBOX","Present"], exists "cc") {
	fileinto "Present";
} elsif exists "references" {
	fileinto "Missing";
}
## special_use
require ["fileinto","special-use"];
if allof (specialuse_exists "\\Trash", header :contains "subject" "!") {
	fileinto :specialuse "\\Trash" "Bin";
} elsif header :contains "subject" "?" {
	fileinto :specialuse "\\Flagged" "Questions";
}
## duplicates
require ["duplicate","fileinto"];
# rule:[Again]
if allof (duplicate :handle "senders" :header "from")
{
	fileinto "Again";
}
## encoded_characters
require ["encoded-character","fileinto"];
if header :contains "subject" ["${hex:24}","${unicode:21 21}"] {
	fileinto "Caf${unicode:e9}";
}
## includes
require ["fileinto","include","variables"];
global "verdict";
include :personal :once "helper";
include :optional "absent";
if string :is "${verdict}" "bulk" {
	fileinto "Bulk";
}
## failure_at_run_time
require ["fileinto","imap4flags","variables"];
addflag "Lost";
fileinto "First";
if header :contains "subject" "re:" {
	redirect "${nothing}";
}
## vacation_beside_rules
require ["date","fileinto","relational","vacation"];
# rule:[Vacation]
if allof (currentdate :zone "+0000" :value "ge" "date" "2020-01-01")
{
	vacation :days 7 :addresses ["away@example.net"] :subject "Away" text:
I am away.
.
;
}
# rule:[Lists]
if allof (exists "list-post")
{
	fileinto "Lists";
}
