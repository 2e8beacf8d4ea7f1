"""Reads src/cluster/access/actions.def, and says what it allows."""

import re
from enum import IntEnum
from pathlib import Path
from typing import NamedTuple

TABLE = Path(__file__).resolve().parents[3] / "src/cluster/access/actions.def"
RIGHTS = frozenset("lrswipkxtea")


class Reach(IntEnum):
    """How an administrator or a token stands to an object."""
    NONE = 0
    PRIVILEGED = 1  # it is in the domain, but of a privileged account
    DOMAIN = 2
    CLUSTER = 3


LEAST = {"CLUSTER": Reach.CLUSTER, "DOMAIN": Reach.DOMAIN,
         "DOMAIN_OTHERS": Reach.DOMAIN, "DOMAIN_LOCAL": Reach.DOMAIN,
         "DOMAIN_ANY": Reach.PRIVILEGED}


class Row(NamedTuple):
    user: str
    administrators: str
    token: str

    @property
    def rights(self) -> frozenset[str]:
        found = re.fullmatch(r"A(?:LL|NY)\((.*)\)", self.user)
        return frozenset(re.findall(r"\w", found[1].lower()) if found else ())

    def allows_user(self, acl: frozenset[str], reach: Reach,
                    is_own: bool = False) -> bool:
        by_acl = bool(self.rights & acl if self.user.startswith("ANY")
                      else self.rights and self.rights <= acl)
        return (by_acl or (self.user == "OWN" and is_own)
                or reach >= LEAST.get(self.administrators, len(Reach)))

    def allows_token(self, reach: Reach, grants: set[str],
                     read_only: bool) -> bool:
        found = re.fullmatch(r"(READS|WRITES)\((\w+)\)", self.token)
        return bool(found and found[2] in {"0", *grants}
                    and not (read_only and found[1] == "WRITES")
                    and self.allows_user(frozenset(), reach))

    def least_acls(self) -> list[frozenset[str]]:
        """Each just suffices."""
        if self.user.startswith("ANY"):
            return [frozenset(right) for right in sorted(self.rights)]
        return [self.rights]

    def lacking_acls(self) -> list[frozenset[str]]:
        """Each has all that it can without sufficing."""
        if self.user.startswith("ALL"):
            return [RIGHTS - {right} for right in sorted(self.rights)]
        return [RIGHTS - self.rights]


def read() -> dict[str, Row]:
    text = re.sub(r"/\*.*?\*/", "", TABLE.read_text(), flags=re.S)
    rows = re.findall(r"^ACTION\((.*?)\)$", text, re.M | re.S)
    return {name: Row(*columns[:3]) for name, *columns in (
        re.split(r",\s+(?![^(]*\))", row) for row in rows)}


ROWS = read()
