#!/usr/bin/env python3
"""store.bodies: the messages are in a directory of their own."""

import pathlib
import shutil

import murder
from damage import MAIL, fill, health, mail_of, start_fails
from polling import until

test = murder.Tests()


def set_volume(node, volume):
    """Returns the configuration as it was."""
    config = pathlib.Path(node.config)
    text = config.read_text()
    config.write_text(
        text.replace("store = {", f'store = {{ bodies = "{volume}";'))
    return text


def stopped_with_mail(node):
    node.user("ann")
    fill(node, MAIL)
    node.stop()
    return pathlib.Path(node.data, "bodies"), pathlib.Path(node.folder, "disk")


@test
def bodies_move_to_a_volume_and_back():
    with murder.Node() as node:
        default, volume = stopped_with_mail(node)
        plain = set_volume(node, volume)
        assert "still has messages" in start_fails(node)
        unmounted = default.rename(volume.with_name("away"))
        assert "does not exist" in start_fails(node)
        volume.mkdir()
        assert "mount its volume" in start_fails(node)
        unmounted.rename(volume)
        fill(node.start(), MAIL)
        node.kill()
        assert mail_of(node.start()) == MAIL * 2
        node.stop()
        assert not default.exists()
        out = volume.with_name("salvaged")
        node.ctl("salvage", node.data, str(out))
        assert len(list(out.glob("**/cur/*"))) == len(MAIL) * 2
        pathlib.Path(node.config).write_text(plain)
        assert f"are in {volume}; set store.bodies" in start_fails(node)
        volume.rename(default)
        assert mail_of(node.start()) == MAIL * 2


@test
def a_foreign_or_lost_volume_is_refused():
    with murder.Node() as node, murder.Node() as other:
        default, volume = stopped_with_mail(node)
        set_volume(node, default.rename(volume))
        node.start()
        other.stop()
        set_volume(other, volume)
        for lost in ("bodies", ""):  # a member, and a new node
            shutil.rmtree(pathlib.Path(other.data, lost))
            assert "belongs to another node" in start_fails(other)
        volume.rename(volume.with_name("away"))
        assert node.process.wait(murder.START_S) != 0
        node.process = None
        assert "owner is gone" in pathlib.Path(node.log).read_text()
        volume.mkdir(exist_ok=True)
        assert "If that is lost" in start_fails(node)
        (volume / "owner").touch()
        node.start()
        until(lambda: health(node).get("state") == "trouble", node.diagnosis)


test.run()
