"""Three Murders that are the master of a Cyrus murder.

    stock.alone(masters.HOSTS)
    with masters.Masters() as nodes:
        stock.Cyrus("be1", masters.NAME)

All have one name: who cannot reach the first address tries the next.
"""

import stock
from interop import murder

import cluster  # of the scenarios
from polling import until

NAME = "mupdate." + stock.DOMAIN
COUNT = 3
ADDRESSES = ["127.0.2.%d" % number for number in range(1, COUNT + 1)]
HOSTS = [(address, NAME) for address in ADDRESSES]


class Masters(cluster.Cluster):
    def __init__(self, settings="", count=COUNT, **options):
        # one group for mail: there is none
        super().__init__(count, settings="mail_groups = 1;" + settings,
                         **options)

    def new_node(self):
        node = super().new_node()
        node.master = ADDRESSES[len(self.nodes) - 1]
        with open(node.config, encoding="utf-8") as file:
            text = file.read()
        with open(node.config, "w", encoding="utf-8") as out:
            out.write(text.replace("127.0.0.1:%d" % node.mupdate_port, "%s:%d"
                                   % (node.master, stock.MUPDATE)))
        return node

    def __enter__(self):
        super().__enter__()

        def user_added():
            status, _ = self[0].try_ctl("user", "add", "--no-mailbox", "murder",
                                        stdin=stock.PASSWORD + "\n")
            return status == 0

        until(user_added, "not all know each other's release", murder.START_S)
        self[0].ctl("mupdate", "allow", "murder", "*")
        return self
