#!/usr/bin/env python3
"""With the index on, fuzzy searches find words in PDF and office files."""

import ctypes
import glob
import io
import os
import resource
import signal
import zipfile
import zlib
from concurrent.futures import ThreadPoolExecutor
from email.message import EmailMessage
from email.policy import SMTP
from pathlib import Path

import cluster
import jmap_client
import murder
import search_site as site
from login_client import events
from polling import until

test = murder.Tests()

LATIN = b"/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding"
JAPANESE = (b"/Subtype/Type0/BaseFont/M/Encoding/90ms-RKSJ-H/DescendantFonts"
            b"[<</Type/Font/Subtype/CIDFontType0/BaseFont/M/CIDSystemInfo"
            b"<</Registry(Adobe)/Ordering(Japan1)/Supplement 2>>>>]")


def pdf(*lines, drawing=None, font=LATIN):
    drawing = zlib.compress(drawing or b"BT /F 12 Tf 14 TL 50 700 Td %s ET" % (
        b" ".join(b"(%s) '" % line.encode("cp1252") for line in lines)))
    objects = [
        b"<</Type/Catalog/Pages 2 0 R>>",
        b"<</Type/Pages/Kids[3 0 R]/Count 1>>",
        b"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R"
        b"/Resources<</Font<</F 5 0 R>>>>>>",
        b"<</Length %d/Filter/FlateDecode>>stream\n%s\nendstream" % (
            len(drawing), drawing),
        b"<</Type/Font%s>>" % font]
    file, table = b"%PDF-1.4\n", b"xref\n0 6\n0000000000 65535 f \n"
    for number, body in enumerate(objects, 1):
        table += b"%010d 00000 n \n" % len(file)
        file += b"%d 0 obj\n%s\nendobj\n" % (number, body)
    return b"%s%strailer<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n" % (
        file, table, len(file))


def zipped(members):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, xml in members.items():
            archive.writestr(name, xml)
    return file.getvalue()


def docx(body):
    return zipped({"word/document.xml": f'<w:d xmlns:w="w">{body}</w:d>',
                   "word/media/größe.png": "none"})


def mail(*files, text="see the file", kind="application/octet-stream"):
    message = EmailMessage(SMTP)
    message["Subject"] = "a file"
    message.set_content(text)
    for file in files:
        if isinstance(file, bytes):
            message.add_attachment(file, *kind.split("/"))
        else:
            message.add_attachment(file)
    return message


def single_part(file):
    message = EmailMessage(SMTP)
    message.set_content(file, "application", "pdf")
    return message


MAIL = [
    mail(pdf("Rechnung für Müller", "due in March"), kind="application/pdf"),
    mail(docx("<w:p><w:t>con</w:t>\n <w:t>tract</w:t></w:p><w:p><w:t>draft"
              "</w:t><w:delText>struck</w:delText></w:p>"), text="please sign"),
    mail(zipped({
        "xl/worksheets/sheet1.xml": '<s><c t="s"><v>90210</v></c>'
                                    "<c><f>SUMME</f><v>4711</v></c></s>",
        "xl/sharedStrings.xml": "<s><si><t>budget&#10;plan</t></si><si><r>"
                                "<t>gross</t></r><r><t>&#10;net</t></r></si>"
                                "</s>"})),
    mail(zipped({"ppt/slides/slide1.xml": "<s><p><t>roadmap</t></p></s>"}),
         zipped({"content.xml": "<d><p>minutes<s/>of 会議</p></d>"})),
    mail(mail(pdf("forwarded invoice"))),
    single_part(pdf("naked")),
    mail(zipped({"notes.xml": "<d>archived</d>"}), b"\0binary"),
]
FOUND = {
    "muller": [1], '"Müller due"': [1], "contract": [2], "sign contract": [2],
    '"contract draft"': [2], "contractdraft": [], "struck": [],
    "budget 4711": [3], "90210": [], "summe": [], "roadmap 会議": [4],
    '"budget plan"': [3], '"gross net"': [3], "budgetplan": [],
    '"roadmap minutes"': [], "invoice": [5], "naked": [6], "archived": [],
}


def found(client, words, key=b"FUZZY BODY"):
    line, = client.ok(b"UID SEARCH CHARSET UTF-8 %s %s" % (
        key, site.literal(words)))
    return [int(uid) for uid in line.split()[2:]]


def load(client, messages):
    client.load("INBOX", ((0, bytes(message)) for message in messages))
    client.ok("NOOP")


def assert_all_is_found(client):
    assert {words: found(client, words) for words in FOUND} == FOUND
    assert found(client, "invoice", b"FUZZY TEXT") == [5]
    assert found(client, "muller", b"NOT FUZZY BODY") == [2, 3, 4, 5, 6, 7]
    assert found(client, "contract", b"BODY") == []


def texts(node):
    return sorted(map(Path, glob.glob(node.data + "/search/*/text/*")))


@test
def words_in_documents_are_found():
    with jmap_client.enable(murder.Node(settings=site.ON)) as node:
        node.user("john")
        client = site.login(node)
        load(client, MAIL)
        assert found(client, "see", b"BODY") and not texts(node)
        assert_all_is_found(client)
        jmap = jmap_client.Client(node.jmap_port, "john",
                                  murder.PASSWORD % "john")
        for words, count in (("budget", 1), ("rechnung march", 1), ("x1", 0)):
            assert len(jmap.call("Email/query", filter={"text": words})[
                "ids"]) == count

        stamps = [file.stat().st_mtime_ns for file in texts(node)]
        assert_all_is_found(client)
        assert [file.stat().st_mtime_ns for file in texts(node)] == stamps
        for file in texts(node):
            file.write_bytes(file.read_bytes()[1:])
        assert_all_is_found(client)

        client.ok(r"UID STORE 1 +FLAGS (\Deleted)")
        client.ok("EXPUNGE")
        status = node.ctl("index", "update")
        assert [file.name for file in texts(node)] == list("234567")
        assert status["bytes"] == sum(f.stat().st_size for f in texts(node))
        assert status["unread_documents"] == 0
        site.reload_with(node, "index = true", "index = false")
        assert found(client, "contract") == []
        until(lambda: not Path(node.data, "search").exists())


@test
def the_index_and_a_frontend_give_the_same_answers():
    if not murder.has_faults():
        return
    with cluster.Cluster(1, settings=site.ON, env=site.tuned()) as nodes:
        nodes.user("john")
        client = site.login(nodes[0])
        load(client, MAIL)
        assert nodes[0].ctl("index", "update")["messages"] == len(MAIL)
        assert_all_is_found(client)
        assert site.ruled_out(nodes[0], client, b"FUZZY BODY roadmap") == 6
        assert_all_is_found(site.login(nodes.add_frontend()))


@test
def a_document_that_cannot_be_read_hides_no_other():
    if not murder.has_faults():
        return
    sound = docx("<w:p>sound</w:p>")
    unread = {
        "refused its input": [
            b"%PDF-1.4\nnothing more", sound[:-30], docx("<w:p>"),
            zipped({"content.xml":
                    '<!DOCTYPE d [<!ENTITY e "sound">]><d>&e;</d>'})],
        "took too much CPU time": [
            pdf(drawing=b"q 1 0 0 1 0 0 cm Q " * 5_000_000)],
    }
    tune = {"MURDER_TUNE": "sandbox_cpu_percent=5"}
    with murder.Node(settings=site.ON, env=tune) as node:
        node.user("john")
        client = site.login(node)
        load(client, [mail(sound, file) for files in unread.values()
                      for file in files])
        for _ in range(2):
            assert found(client, "sound") == [1, 2, 3, 4, 5]
        assert [event["reason"] for event in events(
            node, event="document_unread")] == [
                reason for reason, files in unread.items() for _ in files]
        assert node.ctl("index", "status")["unread_documents"] == 5
        assert not events(node, event="job_failed")


def readers(node):
    """The processes of pdftotext."""
    for status in glob.glob("/proc/[0-9]*/stat"):
        try:
            pid, name, _, parent = Path(status).read_text().split()[:4]
        except OSError:
            continue
        if (name, parent) == ("(pdftotext)", str(node.process.pid)):
            yield int(pid)


def failing_node():
    """Its jobs are expected to fail."""
    return murder.Node(settings=site.ON, env={"MURDER_TUNE": "planted_bugs=0"})


def found_or_unavailable(client):
    try:
        return found(client, "muller")
    except AssertionError as error:
        assert "UNAVAILABLE" in str(error), error
        return None


@test
def a_reader_that_is_killed_gives_no_verdict():
    slow = pdf(drawing=b"q 1 0 0 1 0 0 cm Q " * 500_000
               + b"BT /F 12 Tf 50 700 Td (muller) Tj ET")
    with failing_node() as node, ThreadPoolExecutor() as pool:
        node.user("john")
        client = site.login(node)
        load(client, [mail(slow)])
        search = pool.submit(found_or_unavailable, client)
        os.kill(until(lambda: next(readers(node), None), interval=0.01),
                signal.SIGKILL)
        assert search.result() in ([1], None)
        assert events(node, event="job_failed", reason="was killed")
        assert found(client, "muller") == [1]


@test
def a_failure_while_memory_is_short_gives_no_verdict():
    with failing_node() as node:
        node.user("john")
        client = site.login(node)
        load(client, [mail(b"%PDF-1.4\nnothing more")])
        pid = node.process.pid
        pages = int(Path(f"/proc/{pid}/statm").read_text().split()[0])
        before = resource.prlimit(pid, resource.RLIMIT_AS, (
            pages * resource.getpagesize() + (400 << 20), -1))
        assert found_or_unavailable(client) is None and not texts(node)
        resource.prlimit(pid, resource.RLIMIT_AS, before)
        assert found(client, "muller") == [] and texts(node)


@test
def east_asian_text_is_found_with_poppler_data():
    text = b"BT /F 12 Tf 50 700 Td <%s> Tj ET" % (
        "請求書".encode("cp932").hex().encode())
    with murder.Node(settings=site.ON) as node:
        node.user("john")
        client = site.login(node)
        load(client, [mail(pdf(drawing=text, font=JAPANESE))])
        assert found(client, "請求書") == (
            [1] if Path("/usr/share/poppler/cMap").exists() else [])


@test
def limits_keep_the_text_so_far():
    with murder.Node(settings=site.ON) as node:
        node.user("john")
        client = site.login(node)
        load(client, [
            mail(docx("<w:p>first %s last</w:p>" % ("filler " * 600_000))),
            mail(*(docx(f"<w:p>file{n}z</w:p>") for n in range(1, 66)))])
        assert [found(client, word) for word in (
            "first", "last", "file64z", "file65z")] == [[1], [], [2], []]
        assert [event["reason"] for event in events(
            node, event="document_unread")] == [
                "above DOCUMENTS_TEXT_MAX", "above DOCUMENTS_MAX"]


@test
def without_confinement_no_pdf_is_read():
    if not murder.has_faults():
        return
    with murder.Node(settings=site.ON) as node:
        node.user("john")
        load(site.login(node), MAIL[:2])
        for tune, pdfs in (("sandbox_no_seccomp=1", []), ("", [1])):
            node.stop()
            node.start(env={"MURDER_TUNE": tune})
            client = site.login(node)
            assert (found(client, "muller"), found(client, "draft")) == (
                pdfs, [2])
            assert ("PDF files are not searched" in node.ctl_text(
                "index", "status")) == (not pdfs)


def can_confine():
    """Asks landlock_create_ruleset(2) for its version."""
    return ctypes.CDLL(None).syscall(444, None, 0, 1) >= 2


if can_confine():
    test.run()
else:
    print("ok all # SKIP the kernel lacks Landlock")
