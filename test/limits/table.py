"""The rows of docs/limits.md and jmap.md, and the drivers that claim them."""

import re
from pathlib import Path

import murder

UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def read_limits():
    """The first number of each row, by its constant or setting."""
    text = "\n".join(Path(murder.ROOT, "docs", page).read_text(encoding="utf-8")
                     for page in ("limits.md", "jmap.md"))
    limits = {}
    for rows in re.findall(r"^\| Limit \|.*\n.*\n((?:\|.*\n)+)", text, re.M):
        for row in rows.splitlines():
            value, names = row.split("|")[-3:-1]
            number = re.search(r"(\d[\d,]*) ?(\w*)", value)
            for name in re.findall("`(.*?)`", names) or [row]:
                limits[name] = number and (int(number[1].replace(",", ""))
                                           * UNITS.get(number[2], 1))
    return limits


LIMIT = read_limits()
DRIVERS = {}


def drives(names, settings=""):
    """Marks a function that takes a Site, with `settings`, to these limits."""
    def register(driver):
        assert driver.__name__ not in DRIVERS
        driver.limits, driver.settings = names.split(), settings
        DRIVERS[driver.__name__] = driver
        return driver
    return register
