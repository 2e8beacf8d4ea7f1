"""The client of the admin socket: one JSON object on each line."""

import json
import os

from connection import Connection


class Admin(Connection):
    def __init__(self, node, seconds=30):
        super().__init__(os.path.join(node.data, "admin.sock"), may_reset=True,
                         seconds=seconds)

    def answer(self):
        """None at the end of the connection."""
        line = self.line()
        return json.loads(line) if line.endswith("\n") else None

    def answers(self):
        """All answers up to the end of the connection."""
        return [json.loads(line) for line in iter(self.line, "")]

    def ask(self, command, /, **args):
        self.send(json.dumps({"v": 1, "cmd": command, "args": args}) + "\n")
        return self.answer()
