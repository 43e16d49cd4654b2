"""Lets root control another user's store without leaving files that this user cannot open."""

import os
import pwd
import sys

from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder


def become_owner(folder: StoreFolder) -> None:
    """If root runs this command on another user's store, continue as that user for good. The
    processes that the command starts then run as that user too. Raises LocalError if that user
    cannot read this installation, because the command could then fail halfway."""
    if os.geteuid() or not folder.root.is_dir() or not (found := folder.root.stat()).st_uid:
        return
    try:
        user = pwd.getpwuid(found.st_uid)
        group, groups = user.pw_gid, os.getgrouplist(user.pw_name, user.pw_gid)
    except KeyError:
        group, groups = found.st_gid, []
    os.setgroups(groups)
    os.setgid(group)
    os.setuid(found.st_uid)
    if not (os.access(sys.executable, os.X_OK) and os.access(__file__, os.R_OK)):
        raise LocalError(
            f"{folder.root} belongs to user ID {found.st_uid}, who cannot run this installation",
            "nothing was changed; run the command as that user, with that user's `emporium`",
        )
