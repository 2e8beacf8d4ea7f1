"""An authenticator app, by oathtool, and enrolment with it."""

import subprocess
import time
from typing import Any

from murder import PASSWORD
from polling import until

STEP_S = 30


class Authenticator:
    def __init__(self, secret: str) -> None:
        self.secret = secret
        self.step = 0
        self.recovery: list[str] = []

    def code_of(self, step: int) -> str:
        return subprocess.run(
            ["oathtool", "--totp", "--base32", f"--now=@{step * STEP_S}",
             self.secret], check=True, capture_output=True,
            text=True).stdout.strip()

    def code(self) -> str:
        """One that was not used yet. The third in a row may have to wait."""
        until(lambda: time.time() // STEP_S >= self.step, "the next step")
        self.step = max(self.step + 1, int(time.time()) // STEP_S)
        return self.code_of(self.step)

    def wrong_code(self) -> str:
        """It stays wrong for five minutes."""
        now = int(time.time()) // STEP_S
        right = {self.code_of(now + n) for n in range(-1, 12)}
        return min({f"{n:06}" for n in range(14)} - right)


def enrol(page: Any, password: str | None = None) -> Authenticator:
    """On an account page that has signed in."""
    password = password or PASSWORD % page.login["user"]
    app = Authenticator(
        page.call("two-factor-setup", password=password)["secret"])
    app.recovery = page.call("two-factor-on", password=password,
                             secret=app.secret,
                             code=app.code())["recovery_codes"]
    return app
