# Scripts for pigeonhole_extensions.py. Each must add a field X-R.
#
# Left out, because Pigeonhole 0.5.19 departs from RFC 5703: :param has an empty
# value where the parameter is missing; :anychild in a loop also sees later
# parts, and ends at a part without a header. It also crashes on denotify.

## add
addheader "X-R" "first";
fileinto :copy "Other";
addheader :last "X-R" "Grüße";
if header :matches "subject" "*" {
	deleteheader "subject";
	addheader "Subject" "[tag] ${1}";
}
if header :count "eq" "x-r" "2" { addheader "X-R" "seen"; }

## delete
deleteheader :index 1 "x-a";
deleteheader :index 1 :last :is "x-a" "other";
fileinto :copy "Other";
deleteheader :matches "X-A" ["*folded", "vièr"];
deleteheader :regex "x-virus" "^C.*d$";
deleteheader "received";
deleteheader "auto-submitted";
if exists "received" { addheader :last "X-R" "0"; }
if exists "auto-submitted" { addheader :last "X-R" "1"; }

## mime
require "mime";
if header :mime :type :matches "content-type" "*" { addheader :last "X-R" "0 ${1}"; }
if header :mime :anychild :contenttype "content-type" "text/html" { addheader :last "X-R" "1"; }
if header :mime :anychild :subtype "content-type" "pdf" { addheader :last "X-R" "2"; }
if header :mime :anychild :type "content-disposition" "attachment" { addheader :last "X-R" "3"; }
if header :mime :anychild :subtype "content-disposition" "" { addheader :last "X-R" "4"; }
if header :mime :anychild :param ["x", "name"] :matches "content-type" "*.pdf" { addheader :last "X-R" "5 ${1}"; }
if header :mime :anychild :param "FILENAME" :matches "content-disposition" "*.pdf" { addheader :last "X-R" "6 ${1}"; }
if header :mime :anychild :count "eq" "content-type" "5" { addheader :last "X-R" "7"; }
if header :mime :type "subject" "" { addheader :last "X-R" "8"; }
if address :mime :anychild :domain "sender" "example.com" { addheader :last "X-R" "9"; }
if address :mime :anychild "from" "inner@example.com" { addheader :last "X-R" "10"; }
if exists :mime :anychild ["sender", "subject"] { addheader :last "X-R" "11"; }
if exists :mime "sender" { addheader :last "X-R" "12"; }

## loops
require ["mime", "foreverypart"];
foreverypart {
	set "type" "none";
	if header :mime :contenttype :matches "content-type" "*" { set "type" "${1}"; }
	if exists :mime "sender" { set "type" "${type}!"; }
	addheader :last "X-R" "${type}";
}

## break
require ["mime", "foreverypart"];
foreverypart :name "outer" {
	if not header :mime :type "content-type" "multipart" { break; }
	foreverypart {
		# Pigeonhole 0.5.19 crashes if this loop runs to its end.
		if header :mime :subtype "content-type" ["html", "rfc822"] { break :name "outer"; }
		set "count" "${count}i";
	}
	set "count" "${count}o";
}
addheader :last "X-R" "${count}";

## text
require ["mime", "foreverypart", "extracttext"];
foreverypart {
	if not header :mime :type "content-type" ["multipart", "message"] {
		extracttext "all";
		extracttext :upper :first 3 "start";
		addheader :last "X-R" "${start} ${all}";
	}
}

## ihave
require "ihave";
if ihave "vnd.unknown" { unknown :tag 1; } else { addheader "X-R" "no"; }
if ihave ["body", "envelope"] {
	if body :contains "plain" { addheader "X-R" "body"; }
}
if header "subject" "m1" { fileinto "Other"; error "stop"; }

## environment
require "environment";
if environment :matches "location" "*" { addheader :last "X-R" "0 ${1}"; }
if environment :matches "phase" "*" { addheader :last "X-R" "1 ${1}"; }
if environment :contains "host" "" { addheader :last "X-R" "2"; }
if environment :count "eq" "name" "1" { addheader :last "X-R" "3"; }
if environment :contains "unknown" "" { addheader :last "X-R" "4"; }

## scanners
require ["spamtestplus", "virustest"];
if spamtest :matches "*" { addheader :last "X-R" "0 ${1}"; }
if spamtest :percent :matches "*" { addheader :last "X-R" "1 ${1}"; }
if virustest :matches "*" { addheader :last "X-R" "2 ${1}"; }
if spamtest :value "ge" :comparator "i;ascii-numeric" "5" { addheader :last "X-R" "3"; }

## metadata
require ["mboxmetadata", "servermetadata"];
if metadata :matches "Other" "/private/a" "*" { addheader :last "X-R" "0 ${1}"; }
if metadata "Other" "/shared/b" "2" { addheader :last "X-R" "1"; }
if metadata :contains "INBOX" "/private/a" "" { addheader :last "X-R" "2"; }
if metadataexists "Other" ["/private/a", "/shared/b"] { addheader :last "X-R" "3"; }
if metadataexists "Other" ["/private/a", "/shared/a"] { addheader :last "X-R" "4"; }
if servermetadata :matches "/private/c" "*" { addheader :last "X-R" "5 ${1}"; }
if servermetadataexists "/private/d" { addheader :last "X-R" "6"; }

## enotify
require "enotify";
set :encodeurl "text" "Text: a&b=c ~100%";
addheader "X-R" "${text}";
if header "subject" ["m0", "m1"] {
	notify "mailto:a@example.net";
	notify :importance "1" :message "Grüße" "mailto:b@example.net?subject=no";
	notify "mailto:c@example.net?cc=d@example.net&subject=a%20b&x-tag=1&body=${text}";
	notify :message "again" "mailto:a@example.net";
}
if valid_notify_method "mailto:a@example.net" { addheader :last "X-R" "0"; }
if valid_notify_method ["mailto:a@example.net", "xmpp:a@example.net"] { addheader :last "X-R" "1"; }
if notify_method_capability :matches "mailto:a@example.net" "Online" "*" { addheader :last "X-R" "3 ${1}"; }
if notify_method_capability :contains "mailto:a@example.net" "other" "" { addheader :last "X-R" "4"; }

## notify
require "notify";
addheader "X-R" "old";
if header "subject" "m0" {
	notify :method "mailto" :options "e@example.net" :high
		:message "Text: $from$, $subject$, $text[3]$";
}

## odd
require ["date", "vacation"];
if false { redirect "Bob < bob@example.com >"; }
if currentdate :zone "+01:00" :contains "year" "20" { addheader :last "X-R" "0"; }
if currentdate :contains "week" "" { addheader :last "X-R" "1"; }
if true { addheader :last "X-R" "2"; }
