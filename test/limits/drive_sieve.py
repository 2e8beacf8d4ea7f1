"""Drivers for the limits of Sieve and of outgoing mail."""

from limits_site import repeat, together
from murder import message
from polling import until
from table import LIMIT, drives

REQUIRE = ('require ["variables", "regex", "body", "include", "duplicate", '
           '"editheader", "enotify", "imap4flags", "fileinto", "vacation"];')
LETTER = "From: kim@example.net\r\nTo: ann@example.org\r\nSubject: x\r\n\r\n"


def put(site, name, script):
    return site.sieve().status(f'PUTSCRIPT "{name}"', script).startswith("OK")


def activate(site, script):
    sieve = site.sieve()
    sieve.ok(f'PUTSCRIPT "{site.box}"', REQUIRE + script)
    sieve.ok(f'SETACTIVE "{site.box}"')


def completes(site, script, text=LETTER):
    """Whether the script compiles, and runs to its end for several messages."""
    ann = site.imap()
    ann.command("CREATE " + site.box)
    before = ann.count(site.box)
    script += f'fileinto "{site.box}";'
    if not put(site, site.box, REQUIRE + script):
        return False
    activate(site, script)
    assert all(together(lambda _: site.deliver(text)))
    return ann.count(site.box) > before


def value_of(size):
    """Commands that give ${a} at least this many bytes."""
    return 'set "a" "a";' + 'set "a" "${a}${a}";' * (size - 1).bit_length()


def matches(pattern, text="a"):
    return f'if string :regex "{text}" "{pattern}" {{}}'


@drives("SCRIPT_SIZE_MAX SCRIPTS_COUNT_MAX SCRIPTS_TOTAL_MAX SCRIPT_NAME_MAX "
        "MANAGESIEVE_SCRIPT_MAX SIEVE_INCLUDE_DEPTH_MAX SIEVE_INCLUDES_MAX")
def many_scripts(site):
    def of_size(size):
        return ("keep;" * (size // 5)).ljust(size)

    def nests(depth):
        for n in range(1, depth + 1):
            put(site, n, REQUIRE + (f'include "{n + 1}";' if n < depth else ""))
        return completes(site, 'include "1";')

    site.edge("SCRIPT_NAME_MAX", lambda n: put(
        site, "\u6587" * (n // 3) + "x" * (n % 3), "keep;"))
    site.edge("SCRIPT_SIZE_MAX", lambda n: put(site, 0, of_size(n)))
    site.expect(not any(together(
        lambda _: put(site, 0, of_size(LIMIT["MANAGESIEVE_SCRIPT_MAX"])))))
    site.edge("SIEVE_INCLUDE_DEPTH_MAX", nests, 1)
    site.edge("SIEVE_INCLUDES_MAX", lambda n: completes(
        site, repeat('include :optional "absent#";', n)), 1)
    size = LIMIT["SCRIPT_SIZE_MAX"]
    for count, script in ((LIMIT["SCRIPTS_COUNT_MAX"], "keep;"),
                          (LIMIT["SCRIPTS_TOTAL_MAX"] // size, of_size(size))):
        site.expect(not all(put(site, n, script) for n in range(count + 1)),
                    count)


SHAPES = {
    "SIEVE_NESTING_MAX": lambda n: "if true {" * n + "}" * n,
    "SIEVE_VARIABLES_MAX": lambda n: repeat('set "v#" "x";', n),
    "SIEVE_CAPTURES_MAX": lambda n: f'set "a" "${{{n}}}";',
    "SIEVE_ACTIONS_MAX": lambda n: repeat('fileinto "absent#";', n),
    "SIEVE_DUPLICATES_MAX":
        lambda n: repeat('if duplicate :uniqueid "#" {}', n),
    "SIEVE_FIELD_MAX": lambda n: f'addheader "X" "{"x" * n}";',
    "SIEVE_REGEX_MAX": lambda n: matches("[%s]" % ("a" * (n - 2))),
    "SIEVE_REGEX_REPEAT_MAX": lambda n: matches(f"(a|b){{{n}}}"),
    "SIEVE_REGEX_DEPTH_MAX": lambda n: matches("(" * n + "a" + ")*" * n),
    "sieve.max_redirects": lambda n: repeat('redirect "u#@example.net";', n),
}


@drives(" ".join(SHAPES))
def shapes_of_scripts(site):
    for name, script in SHAPES.items():
        site.edge(name, lambda n, make=script: completes(site, make(n)), 1)


@drives("SIEVE_COMPILED_MAX SCRIPT_CACHE_BYTES SIEVE_VALUE_MAX SIEVE_FLAGS_MAX "
        "SIEVE_EXPANDED_MAX SIEVE_REGEX_HEAP_MAX SIEVE_WORK_MAX "
        "SIEVE_PART_MAX IO_POOL_USER_ASIDE_MAX")
def costly_scripts(site):
    size = LIMIT["SIEVE_VALUE_MAX"]
    large = value_of(size)
    site.edge("SIEVE_VALUE_MAX", lambda n: completes(site, value_of(n)))
    site.edge("SIEVE_EXPANDED_MAX", lambda n: completes(
        site, large + 'if string [%s] "" {}' % repeat('"${a}"', n // size, ",")
    ), size)
    site.note("SCRIPT_CACHE_BYTES")
    for n in range(2 * LIMIT["SCRIPT_CACHE_BYTES"]
                   // LIMIT["SIEVE_COMPILED_MAX"]):
        site.expect(completes(
            site, "if false {%s}" % (matches(f"(a|{n}){{1000}}") * 400)), n)
    for name, script in {
            "SIEVE_COMPILED_MAX": matches("(a|b){1000}") * 3000,
            "SIEVE_REGEX_HEAP_MAX": large + matches("^((a)|b)*[bc]", "${a}"),
            "SIEVE_WORK_MAX": large + 'if string :contains "${a}" "aab" {}'
            * (LIMIT["SIEVE_WORK_MAX"] // size + 1)}.items():
        site.note(name)
        site.expect(not completes(site, script), name)
    site.note("SIEVE_FLAGS_MAX")
    site.expect(completes(site, repeat('addflag "flag#";',
                                       LIMIT["SIEVE_FLAGS_MAX"])))
    site.edge("SIEVE_PART_MAX", lambda n: completes(
        site, 'if body :matches "*a*absent*" {}', message(1, n)), 1000)


@drives("MAILGROUP_RECORDS_MAX")
def many_records(site):
    each = LIMIT["SIEVE_DUPLICATES_MAX"]
    activate(site, 'if header :matches "Subject" "*" {}'
             + repeat('if duplicate :uniqueid "#${1}" {}', each))
    site.expect(all(together(lambda n: site.deliver(message(n)), range(
        LIMIT["MAILGROUP_RECORDS_MAX"] // each + 20))))


@drives("SIEVE_NOTIFICATIONS_MAX SIEVE_NOTIFY_TEXT_MAX OUTBOX_TEXT_MAX "
        "OUTBOX_ADDRESS_MAX FILING_HOPS_MAX SENDER_ATTEMPTS_MAX "
        "OUTBOX_USER_MESSAGES_MAX")
def outgoing_mail(site):
    count = LIMIT["SIEVE_NOTIFICATIONS_MAX"]
    site.expect(completes(site, value_of(LIMIT["SIEVE_NOTIFY_TEXT_MAX"])
                          + repeat('notify :message "${a}" '
                                   '"mailto:n#@example.net";', count + 1)))
    until(lambda: site.relay.to("n0@example.net"))
    completes(site, value_of(LIMIT["OUTBOX_TEXT_MAX"]) + 'vacation "${a}";')
    completes(site, 'redirect "%s@x";' % ("x" * LIMIT["OUTBOX_ADDRESS_MAX"]))
    completes(site, 'redirect "kim@example.net";',
              "Received: by x\r\n" * LIMIT["FILING_HOPS_MAX"] + LETTER)
    fill_queue(site, LIMIT["OUTBOX_USER_MESSAGES_MAX"], 0)


@drives("OUTBOX_USER_BYTES_MAX")
def large_outgoing_mail(site):
    size = 8 << 20
    fill_queue(site, LIMIT["OUTBOX_USER_BYTES_MAX"] // size, size)


def fill_queue(site, count, size):
    """What cannot be queued stays in INBOX."""
    each = LIMIT["sieve.max_redirects"]
    for n in range(each):
        site.relay.replies["RCPT", f"late{n}@example.net"] = "451 later"
    activate(site, repeat('redirect "late#@example.net";', each))
    before = site.imap().count()
    site.note("redirects")
    taken = together(lambda n: site.deliver(message(n, size)),
                     range(count // each + 8))
    site.expect(not all(taken) or site.imap().count() > before, "the queue")
