"""Headless Chromium for tests, driven through chromedriver (W3C WebDriver).

    with browser.Browser() as page:
        page.open("http://127.0.0.1:%d/" % port)
        page.type("#user", "john")
        page.click("button[type=submit]")
        page.await_text("h1", "Inbox")
        page.screenshot("inbox.png")

Elements are named by CSS selectors, and every call waits for its element. The
browser resolves no name but localhost, so a page cannot depend on the internet.
It needs the packages chromium and chromium-driver.
"""

import base64
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile

from interop import murder
from polling import until

WAIT_S = 90
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # the key of its id
FLAGS = [
    "--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
    "--disable-background-networking", "--disable-component-update",
    "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server",
    "--hide-scrollbars", "--lang=en-US",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.*",
]


class WebDriverError(AssertionError):
    pass


def program(name):
    path = shutil.which(name)
    assert path, name + " is missing: install chromium and chromium-driver"
    return path


class Browser:
    """Accepts self-signed certificates. `flags` are more Chromium flags."""

    def __init__(self, flags=()):
        self.flags = [*FLAGS, *flags]
        if os.geteuid() == 0:  # Chromium's sandbox refuses root
            self.flags.append("--no-sandbox")
        self.port = murder.free_port()
        self.folder = None
        self.driver = None
        self.session = ""

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix="murder-")
        env = dict(os.environ, HOME=self.folder, TMPDIR=self.folder)
        try:
            self.driver = subprocess.Popen(
                [program("chromedriver"), "--port=%d" % self.port], env=env,
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL, start_new_session=True)
            self.wait_for("chromedriver to start", self.driver_is_ready)
            self.start_session()
            self.emulate()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exception):
        if self.driver:  # the browser is in its process group
            os.killpg(self.driver.pid, signal.SIGKILL)
            self.driver.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def driver_is_ready(self):
        try:
            return self.call("GET", "/status")["ready"]
        except ConnectionError:
            return False

    def start_session(self):
        profile = "--user-data-dir=" + os.path.join(self.folder, "profile")
        self.session = "/session/" + self.call("POST", "/session", {
            "capabilities": {"alwaysMatch": {
                "acceptInsecureCerts": True,
                "timeouts": {"implicit": WAIT_S * 1000},
                "goog:loggingPrefs": {"browser": "SEVERE"},
                "goog:chromeOptions": {"binary": program("chromium"),
                                       "args": [*self.flags, profile]},
            }}})["sessionId"]

    def call(self, method, path, body=None):
        """Any WebDriver command; `path` is relative to the session."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port,
                                                timeout=2 * WAIT_S)
        try:
            connection.request(method, self.session + path,
                               None if body is None else json.dumps(body),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            value = json.load(response)["value"]
        finally:
            connection.close()
        if response.status != 200:
            raise WebDriverError("%s %s: %s" % (method, path, value["message"]))
        return value

    def devtools(self, command, **params):
        """A command of the Chrome DevTools Protocol."""
        return self.call("POST", "/goog/cdp/execute",
                         {"cmd": command, "params": params})

    def emulate(self, width=1280, height=800, dark=False, phone=False):
        self.devtools("Emulation.setDeviceMetricsOverride", width=width,
                      height=height, deviceScaleFactor=1, mobile=phone)
        self.devtools("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme",
             "value": "dark" if dark else "light"}])

    def open(self, url):
        self.call("POST", "/url", {"url": url})

    def run(self, script, *arguments):
        """Runs the body of a JavaScript function; returns its result."""
        return self.call("POST", "/execute/sync",
                         {"script": script, "args": arguments})

    def find(self, selector):
        return self.call("POST", "/element",
                         {"using": "css selector", "value": selector})

    def on_element(self, selector, action, body):
        return self.call("POST", "/element/%s/%s" % (
            self.find(selector)[ELEMENT], action), body)

    def click(self, selector):
        """The driver does not scroll to what lies under a sticky menu. The
        pointer comes from elsewhere, so this is no stray second click."""
        element = self.find(selector)
        self.call("POST", "/execute/sync", {
            "script": "arguments[0].scrollIntoView({block: 'nearest'});"
                      "dispatchEvent(new PointerEvent('pointermove'))",
            "args": [element]})
        self.call("POST", "/element/%s/click" % element[ELEMENT], {})

    def type(self, selector, text):
        self.on_element(selector, "clear", {})
        self.on_element(selector, "value", {"text": text})

    def frame(self, selector=None):
        """Later calls are for this iframe; without a selector, for the page."""
        self.call("POST", "/frame", {"id": selector and self.find(selector)})

    def texts(self, selector):
        """The text of each match, as of now: this call does not wait."""
        return self.run("return [...document.querySelectorAll(arguments[0])]"
                        ".map(element => element.innerText ?? '')", selector)

    def await_text(self, selector, part=""):
        """Until a match contains `part`; returns its whole text."""
        def matches():
            return [text for text in self.texts(selector) if part in text]
        return self.wait_for("%r in %s" % (part, selector), matches)[0]

    def wait_for(self, what, condition):
        """Until `condition` returns something true, which is returned."""
        return until(condition, lambda:
                     (what, self.session and self.texts("body")), WAIT_S,
                     interval=0.1)

    def errors(self):
        """The errors in the console since the last call."""
        return [entry["message"] for entry
                in self.call("POST", "/se/log", {"type": "browser"})]

    def screenshot(self, path):
        """Writes the visible part of the page as a PNG file."""
        with open(path, "wb") as out:
            out.write(base64.b64decode(self.call("GET", "/screenshot")))
